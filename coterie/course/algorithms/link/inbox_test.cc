// The receiving side delivers in order, keeps what came early within its limit, and says so.
#include "coterie/course/algorithms/link/inbox.h"

#include <string>

#include <gtest/gtest.h>

namespace coterie::link {

namespace {

using Arrival = Inbox::Arrival;

class InboxTest : public ::testing::Test {
 protected:
  Arrival take(uint64_t sequence) {
    return inbox.take(sequence, Payload::copy_of(std::to_string(sequence)), delivered);
  }
  std::vector<Range> beyond() const {
    Segment segment;
    inbox.acknowledge(segment);
    return segment.beyond;
  }

  Inbox inbox{{.receive_buffer_max = 10}};
  std::vector<Payload> delivered;
};

TEST_F(InboxTest, WhatCameEarlyFollowsWhatItWaitedFor) {
  EXPECT_EQ(take(1), Arrival::in_order);
  EXPECT_EQ(take(3), Arrival::early);
  EXPECT_EQ(take(3), Arrival::again);
  EXPECT_EQ(take(1), Arrival::again);
  EXPECT_EQ(delivered.size(), 1u);
  EXPECT_EQ(take(2), Arrival::in_order);
  ASSERT_EQ(delivered.size(), 3u);
  EXPECT_EQ(delivered[2].view(), "3");
  EXPECT_EQ(inbox.arrived(), 3u);
  EXPECT_EQ(inbox.waiting(), 0u);
}

// RFC 2018, section 4: the range of the newest arrival comes first, and older ones are told again.
TEST_F(InboxTest, SaysWhatArrivedBeyondTheGapNewestRangeFirst) {
  using Ranges = std::vector<Range>;
  take(2);
  take(6);
  take(4);
  EXPECT_EQ(beyond(), (Ranges{{4, 4}, {6, 6}, {2, 2}}));
  take(8);
  EXPECT_EQ(beyond(), (Ranges{{8, 8}, {4, 4}, {6, 6}}));  // three at most
  take(5);
  EXPECT_EQ(beyond(), (Ranges{{4, 6}, {8, 8}, {2, 2}}));
  take(1);
  EXPECT_EQ(beyond(), (Ranges{{4, 6}, {8, 8}}));
  take(3);
  EXPECT_EQ(beyond(), (Ranges{{8, 8}}));
}

TEST_F(InboxTest, KeepsNoMoreThanItsBufferHolds) {
  for (uint64_t i = 2; i <= 10; ++i) EXPECT_EQ(take(i), Arrival::early);
  EXPECT_EQ(take(11), Arrival::no_room);
  EXPECT_EQ(inbox.waiting(), 9u);
  Segment segment;
  inbox.acknowledge(segment);
  EXPECT_EQ(segment.accepts, 10u);
  take(1);
  EXPECT_EQ(take(11), Arrival::in_order);
}

TEST_F(InboxTest, KeepsNothingEarlyWithGoBackN) {
  inbox = Inbox({.mode = Mode::go_back_n});
  EXPECT_EQ(take(2), Arrival::no_room);
  EXPECT_EQ(take(1), Arrival::in_order);
  EXPECT_EQ(delivered.size(), 1u);
}

}  // namespace

}  // namespace coterie::link
