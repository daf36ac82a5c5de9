// What a leader remembers of the numbers it has put into its log ends with its leadership.
#include "coterie/server/node/replica/proposal_queue.h"

#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node {
namespace {

// Otherwise a request whose entry was lost would be taken for one that is in the log, and would wait
// until others have filled the log up to that place: in an idle cluster, until its time is over.
TEST(ProposalQueue, TakesInAgainWhatWasLostWithItsLeadership) {
  state::LogDriver log;
  const SessionId session = log.open(1);
  const std::string block = state::block_of({.session = session, .first_number = 1},
                                            {state::encoded({"SET", "key", "value"})});
  const Forward forward{GroupId(1), 1, Payload::copy_of(block)};
  ProposalQueue queue;
  const auto takes = [&] {
    std::vector<ForwardRefused> refusals;
    EXPECT_TRUE(queue.take(NodeId(1), true, forward, log.state, refusals));
    EXPECT_TRUE(refusals.empty());
    PayloadBuilder body;
    std::set<NodeId> from;
    return queue.fill(body, 1'000, Index(9), from);
  };
  EXPECT_TRUE(takes());
  EXPECT_FALSE(takes());
  queue.reset();
  EXPECT_TRUE(takes());
}

TEST(ProposalQueue, RefusesWhatFollowsARequestThatWasPassedOver) {
  state::LogDriver log;
  const SessionId session = log.open(1);
  ProposalQueue queue;
  std::vector<ForwardRefused> refusals;
  for (const uint64_t number : {1u, 2u}) {
    const std::string block = state::block_of({.session = session, .first_number = number},
                                              {state::encoded({"GET", "key"})});
    ASSERT_TRUE(
        queue.take(NodeId(1), true, {GroupId(1), 1, Payload::copy_of(block)}, log.state, refusals));
    PayloadBuilder body;
    std::set<NodeId> from;
    queue.fill(body, 1'000, log.state.applied().next(), from);
    log.stamp(log.now_ms);  // that entry does not advance the session
  }
  ASSERT_EQ(refusals.size(), 1u);
  EXPECT_EQ(refusals[0].expected, 1u);
}

}  // namespace
}  // namespace coterie::node
