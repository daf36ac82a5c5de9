// The reports of one node, as another sees them over a link that loses, repeats and reorders.
#include "coterie/server/shard/groups/node_heartbeats.h"

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/shard/groups/group_frames.h"

namespace coterie::shard {
namespace {

class Beats : public ::testing::Test {
 protected:
  static constexpr NodeId other{9};  // what each calls the other
  static constexpr GroupId idle_group{2};

  static NodeHeartbeats started(uint64_t run) {
    NodeHeartbeats heartbeats({milliseconds(40), milliseconds(300)});
    heartbeats.start(run);
    heartbeats.set_peers({other}, {other});
    return heartbeats;
  }
  NodeHeartbeat next_of(NodeHeartbeats& heartbeats) {
    now.monotonic = now.monotonic + milliseconds(40);
    return decode_message<NodeHeartbeat>(encode_message(heartbeats.take_due(now).at(0).second))
        .value();
  }
  void give(NodeHeartbeats& to, NodeHeartbeat heartbeat) {
    now.monotonic = now.monotonic + milliseconds(1);
    to.on_heartbeat(other, std::move(heartbeat), now, [](GroupId) {});
  }
  Index heard_index(GroupId group) const {
    const NodeHeartbeats::IdleReports& idle_reports = receiver.idle_reports_of_peers(group);
    return idle_reports.empty() ? Index() : idle_reports.at(other).index;
  }

  Now now{};
  NodeHeartbeats sender = started(1), receiver = started(2);
};

TEST_F(Beats, OneThatCountsShowsTheWholeTableOfItsMoment) {
  Random random(1);
  std::map<GroupId, Index> table;
  std::vector<std::pair<NodeHeartbeat, std::map<GroupId, Index>>> sent;
  int counted = 0;
  for (uint64_t step = 1; step <= 1'000; ++step) {
    const GroupId group(2 + random.below(5));
    table[group] = Index(random.below(2) * step);
    table[group] ? sender.idle_report({group, Term(1), table[group]}) : sender.withdraw(group);
    sent.emplace_back(next_of(sender), table);
    if (sent.size() > 3) sent.erase(sent.begin());
    const auto& [heartbeat, then] = sent[random.below(sent.size())];
    give(receiver, heartbeat);
    if (receiver.contact(other).heard_at.monotonic == now.monotonic) {
      ++counted;
      for (const auto& [id, index] : then) ASSERT_EQ(heard_index(id), index) << step;
    }
    if (random.below(4) > 0) give(sender, next_of(receiver));
  }
  EXPECT_GT(counted, 100);
}

TEST_F(Beats, AClaimTravelsOnceAndALostOneOnceMore) {
  sender.idle_report({idle_group, Term(1), Index(5)});
  EXPECT_EQ(next_of(sender).changes.size(), 1u);
  const NodeHeartbeat plain = next_of(sender);
  EXPECT_EQ(encode_message(plain).size(), 52u);
  give(receiver, plain);
  size_t repeated = 0;
  for (int i = 0; i < 5; ++i) {
    give(sender, next_of(receiver));
    repeated += next_of(sender).changes.size();
  }
  EXPECT_EQ(repeated, 1u);
}

TEST_F(Beats, ClaimsEndWithTheirProcess) {
  sender.idle_report({idle_group, Term(1), Index(5)});
  give(receiver, next_of(sender));
  EXPECT_EQ(heard_index(idle_group), Index(5));
  NodeHeartbeats restarted = started(3);
  give(receiver, next_of(restarted));
  EXPECT_EQ(heard_index(idle_group), Index());
}

TEST_F(Beats, ALateOneProvesOnlyTheTimeOfTheBeatThatItAnswers) {
  const NodeHeartbeat question = next_of(receiver);
  const Instant asked_at = now.monotonic;
  give(sender, question);
  const NodeHeartbeat answer = next_of(sender);
  for (int i = 0; i < 20; ++i) next_of(receiver);
  give(receiver, answer);
  EXPECT_EQ(receiver.contact(other).holds_after.value().monotonic, asked_at);
}

TEST_F(Beats, ANodeThatSharesNoGroupGetsFew) {
  sender.set_peers({other}, {});
  size_t heartbeats = 0;
  for (int64_t ms = 0; ms < 4'800; ms += 40)
    heartbeats += sender.take_due({now.monotonic + milliseconds(ms), {}}).size();
  EXPECT_EQ(heartbeats, 10u);
}

}  // namespace
}  // namespace coterie::shard
