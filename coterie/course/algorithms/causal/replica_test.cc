// The rules of the causal store one by one, and seeded runs with faults whose histories the checker
// of consistency models judges.
#include "coterie/course/algorithms/causal/replica.h"

#include <gtest/gtest.h>

#include "coterie/tools/checker/consistency.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::causal {
namespace {

constexpr NodeId a{1}, b{2}, c{3};

class Cluster : public sim::MessageSimulator<Replica> {
 public:
  explicit Cluster(Options options = {}, const sim::MessageSimulatorOptions& world = {})
      : MessageSimulator(world) {
    options.nodes = {a, b, c};
    for (const NodeId id : options.nodes) {
      options.self = id;
      add(id,
          [this, options](NodeId self, Now now) { return Replica(options, now, disks_[self]); });
    }
    on_effects([this](NodeId node, const Replica::Effects& effects) {
      if (effects.changed) disks_[node] = machine(node).stored();
      for (const Answer& answer : effects.answers) answers_[answer.number] = answer;
    });
  }

  Answer put(NodeId node, std::string key, std::optional<std::string> value, Session session = {}) {
    input(node, Request{++requests_, std::move(key), std::move(value), std::move(session)});
    EXPECT_TRUE(run_until([&] { return answers_.contains(requests_); }, seconds(2)));
    return answers_[requests_];
  }
  Answer get(NodeId node, std::string key, Session session = {}) {
    return put(node, std::move(key), {}, std::move(session));
  }

 private:
  std::map<NodeId, Stored> disks_;
  std::map<uint64_t, Answer> answers_;
  uint64_t requests_ = 0;
};

TEST(CausalStore, AnAnswerWaitsForItsQuestionWhichAnyReplicaPassesOn) {
  Cluster cluster;
  cluster.block(a, c);
  cluster.put(a, "question", "lunch?");
  cluster.run_for(milliseconds(5));
  cluster.crash(a);
  cluster.put(b, "answer", "yes", cluster.get(b, "question").session);
  cluster.run_for(milliseconds(5));
  EXPECT_EQ(cluster.machine(c).held_back(), 1u);
  EXPECT_FALSE(cluster.get(c, "answer").value);
  cluster.run_for(seconds(1));
  EXPECT_EQ(cluster.get(c, "answer").value, "yes");
  EXPECT_EQ(cluster.get(c, "question").value, "lunch?");
}

TEST(CausalStore, AWriteDoesNotWaitForWhatItsClientHasNotRead) {
  Cluster cluster;
  cluster.block(a, c);
  cluster.put(a, "x", "1");
  cluster.run_for(milliseconds(5));
  cluster.put(b, "y", "2");
  cluster.run_for(milliseconds(5));
  EXPECT_EQ(cluster.get(c, "y").value, "2");
}

TEST(CausalStore, OnlyASessionThatMovesWaits) {
  Cluster cluster;
  cluster.partition({a});
  const Session session = cluster.put(a, "x", "1").session;
  EXPECT_EQ(cluster.get(a, "x", session).value, "1");
  EXPECT_EQ(cluster.now(), Instant{});
  EXPECT_EQ(cluster.get(b, "x", session).outcome, Outcome::behind);
  cluster.heal();
  EXPECT_EQ(cluster.get(b, "x", session).value, "1");
}

TEST(CausalStore, TheLogEmptiesThoughTwoNeverHearEachOther) {
  Cluster cluster;
  cluster.block(b, c), cluster.block(c, b);
  for (int i = 0; i < 20; ++i) cluster.put(a, "x", "1"), cluster.run_for(seconds(1));
  EXPECT_LE(cluster.machine(b).stored().log.size(), 1u);
}

TEST(CausalStore, RefusesAtItsLimits) {
  Cluster cluster({.waiting_most = 0, .unstable_most = 2, .keys_most = 1, .bytes_most = 3});
  EXPECT_EQ(cluster.put(a, "x", "123").outcome, Outcome::refused);
  EXPECT_EQ(cluster.get(b, "x", cluster.put(a, "x", "12").session).outcome, Outcome::refused);
  EXPECT_EQ(cluster.put(a, "y", "1").outcome, Outcome::refused);
  EXPECT_EQ(cluster.put(a, "x", "2").outcome, Outcome::done);
  EXPECT_EQ(cluster.put(a, "x", "3").outcome, Outcome::refused);
  cluster.run_for(seconds(1));
  EXPECT_EQ(cluster.put(a, "x", "3").outcome, Outcome::done);
}

checker::History roam_under_faults(Cluster& cluster, uint64_t seed) {
  Random random(seed);
  Session sessions[6];
  checker::History history;
  for (int64_t i = 0; i < 64; ++i) {
    const NodeId victim(1 + random.below(3));
    if (random.chance(0.1)) cluster.crash(victim), cluster.restart(victim);
    if (random.chance(0.05)) cluster.partition({victim});
    if (random.chance(0.2)) cluster.heal();
    cluster.run_for(milliseconds(random.between(0, 15)));
    const auto client = static_cast<uint32_t>(random.below(6));
    const NodeId node(1 + (random.chance(0.2) ? random.below(3) : client % 3));
    checker::Call call{"get", std::to_string(random.below(3)), {}};
    std::optional<std::string> value;
    if (random.chance(0.4)) value = std::to_string(i), call.name = "set", call.args = {*value};
    const Answer answer = cluster.put(node, call.key, value, sessions[client]);
    sessions[client] = answer.session;
    history.push_back(
        {client,
         {call},
         answer.value ? checker::Value::of(*answer.value) : checker::Value{},
         i,
         i,
         answer.outcome == Outcome::done ? checker::Outcome::ok : checker::Outcome::failed,
         {}});
  }
  return history;
}

TEST(CausalStore, IsCausalPlusAndConvergesUnderFaults) {
  int sequential = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Cluster cluster({.held_most = seed % 5, .batch_most = 1 + seed % 7},
                    {.seed = seed, .path = {sim::Delay::uniform({}, milliseconds(40)), 0.2, 0.1}});
    const checker::History history = roam_under_faults(cluster, seed);
    const auto holds = [&](checker::Consistency model) {
      return check_consistency(history, model, {.explain = false}).verdict ==
             checker::Verdict::holds;
    };
    ASSERT_TRUE(holds(checker::Consistency::causal_plus)) << seed;
    sequential += holds(checker::Consistency::sequential) ? 1 : 0;
    cluster.heal();
    cluster.run_for(seconds(30));
    for (const NodeId node : {a, b, c}) {
      for (const char* key : {"0", "1", "2"})
        ASSERT_EQ(cluster.get(node, key).value, cluster.get(a, key).value) << seed;
      ASSERT_EQ(cluster.machine(node).next_deadline(), Instant::never()) << seed;
      ASSERT_EQ(cluster.machine(node).held_back(), 0u) << seed;
    }
  }
  EXPECT_LT(sequential, 290) << "the runs have too little concurrency";
}

}  // namespace
}  // namespace coterie::causal
