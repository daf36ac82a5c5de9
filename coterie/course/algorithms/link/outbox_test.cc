// The sending side alone: what acknowledgements, late and out of order, may and may not do to it.
#include "coterie/course/algorithms/link/outbox.h"

#include <gtest/gtest.h>

namespace coterie::link {

namespace {

constexpr Instant at(int64_t ms) { return {milliseconds(ms).ns}; }

class OutboxTest : public ::testing::Test {
 protected:
  // Gives it so many messages, and lets go what may. Returns how many left.
  int send(int count, int64_t ms = 0) {
    for (; count > 0; --count) outbox.add({});
    int left = 0;
    while (outbox.next(at(ms))) ++left;
    return left;
  }
  void hear(uint64_t arrived, int64_t ms = 0) {
    outbox.hear({.arrived = arrived, .accepts = arrived + room}, at(ms));
  }

  uint64_t room = 10;
  Outbox outbox{{.receive_buffer_max = 10}};
};

// The newer acknowledgement came first. Who took the older one for it would never send again, as
// nothing is under way that could be acknowledged.
TEST_F(OutboxTest, AnOldAcknowledgementTakesNoRoomAway) {
  ASSERT_EQ(send(10), 10);
  hear(10);
  hear(3);
  EXPECT_EQ(send(10), 10);
}

// RFC 6298, rule 5.3: only an acknowledgement of something new restarts the timer.
TEST_F(OutboxTest, WhatTellsNothingNewDoesNotPutOffTheTimeout) {
  send(1);
  for (int64_t ms = 100; ms < 1'000; ms += 100) hear(0, ms);
  EXPECT_EQ(outbox.next_deadline(), at(1'000));
}

TEST_F(OutboxTest, EachArrivalRestartsTheTimer) {
  send(3);
  hear(1, 100);
  const Duration timeout = outbox.round_trip().timeout();
  EXPECT_EQ(timeout, milliseconds(300));
  EXPECT_EQ(outbox.next_deadline(), at(400));
  hear(3, 200);
  EXPECT_EQ(outbox.next_deadline(), Instant::never());
}

// Karn's rule, second part: the longer timeout stays until a message that was sent once arrives.
TEST_F(OutboxTest, ATimeoutOutlivesTheAcknowledgementOfWhatWasSentTwice) {
  send(1);
  outbox.expire(at(1'000));
  ASSERT_EQ(send(0, 1'000), 1);
  hear(1, 1'010);
  EXPECT_EQ(outbox.round_trip().timeout(), seconds(2));
  EXPECT_EQ(outbox.round_trip().smoothed(), Duration{});
  send(1, 2'000);
  hear(2, 2'020);
  EXPECT_EQ(outbox.round_trip().timeout(), milliseconds(60));
}

// One message at a time shows nothing of what the path can carry.
TEST_F(OutboxTest, AWindowThatIsNotUsedDoesNotGrow) {
  for (uint64_t i = 1; i <= 100; ++i) {
    send(1);
    hear(i);
  }
  EXPECT_EQ(outbox.window().messages(), 10u);
}

TEST_F(OutboxTest, AfterARestNoMoreThanTheFirstWindowLeavesAtOnce) {
  outbox = Outbox({});
  room = 1'000;
  send(10);
  for (uint64_t arrived = 1; arrived <= 30; ++arrived) hear(arrived), send(2);
  EXPECT_EQ(outbox.in_flight(), 40u);
  hear(70);
  EXPECT_EQ(send(50, 10'000), 10);
}

// What was taken for lost arrives after all: that says nothing of the path as it is now.
TEST_F(OutboxTest, OnlyWhatLeftAfterATimeoutWidensTheWindow) {
  send(10);
  outbox.expire(at(1'000));
  ASSERT_EQ(send(0, 1'000), 1);
  hear(10, 1'001);
  EXPECT_EQ(outbox.window().messages(), 2u);
}

// All that left before the third newest arrival, though an older one is told of last.
TEST_F(OutboxTest, ThreeLaterArrivalsMeanALoss) {
  send(7);
  outbox.hear({.beyond = {{6, 7}, {2, 2}}}, {});
  EXPECT_EQ(outbox.in_flight(), 3u);  // 3, 4 and 5
  outbox = Outbox({.congestion_control = false});
  send(7);
  outbox.hear({.beyond = {{5, 7}, {2, 2}}}, {});
  EXPECT_EQ(send(0), 3);  // 1, 3 and 4
}

// Go-back-N: who repeats the newest acknowledgement three times tells of a loss. Old ones that come
// late do not, nor do messages that come the other way.
TEST_F(OutboxTest, LateAcknowledgementsAreNoRepetitions) {
  outbox = Outbox({.mode = Mode::go_back_n, .congestion_control = false});
  send(10);
  for (const uint64_t arrived : {5, 1, 2, 3, 5, 5}) hear(arrived);
  for (uint64_t i = 1; i <= 3; ++i) outbox.hear({.sequence = i, .arrived = 5}, {});
  EXPECT_EQ(send(0), 0);
  hear(5);
  EXPECT_EQ(send(0), 5);  // 6 to 10
}

TEST_F(OutboxTest, EndsWithWhatLeftAndWhatDidNot) {
  send(12);
  hear(1);
  outbox.hear({.arrived = 1, .beyond = {{3, 3}}}, {});
  const Outbox::Unfinished unfinished = outbox.end();
  EXPECT_EQ(unfinished.sent.size(), 9u);  // 2 to 10; nobody knows whether 3 was delivered
  EXPECT_EQ(unfinished.waiting.size(), 2u);
}

}  // namespace

}  // namespace coterie::link
