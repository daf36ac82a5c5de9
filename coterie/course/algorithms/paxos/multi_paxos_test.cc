// Multi-Paxos: changes of the leader, gaps, catching up and limits, and seeded runs. In all of them
// the acceptors' disks tell what was chosen, and nothing else may be committed.
#include "coterie/course/algorithms/paxos/multi_paxos.h"

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::paxos {

namespace {

using Log = std::vector<std::string>;
constexpr NodeId a(1), b(2), c(3);

struct Cluster : sim::MessageSimulator<MultiPaxos> {
  explicit Cluster(const MultiPaxosOptions& options = {}) : MessageSimulator({options.seed}) {
    on_effects([this](NodeId id, const Effects& out) { check(id, out); });
    for (uint64_t i = 1; i <= options.nodes; ++i) {
      add(NodeId(i), [this, options](NodeId id, Now now) {
        MultiPaxosOptions own = options;
        own.self = id, own.seed = mix_seed(options.seed, ++starts);
        logs[id].clear();
        return MultiPaxos(own, disks[id], now);
      });
    }
    elect(a);
  }
  void check(NodeId id, const Effects& out) {
    for (const AcceptorLog& write : out.writes) {
      EXPECT_GE(write.promised, disks[id].promised);
      disks[id].apply(write);
      for (const auto& [index, proposal] : write.accepted) {
        if (2 * ++acceptances[{index, proposal.ballot}] <= size()) continue;
        EXPECT_EQ(chosen.emplace(index, proposal.value).first->second, proposal.value);
      }
    }
    for (const auto& sent : out.messages) EXPECT_EQ(sent.message.ballot, disks[id].promised);
    for (const Committed& committed : out.committed) {
      logs[id].push_back(committed.value);
      EXPECT_EQ(committed.index.value, logs[id].size());
      EXPECT_EQ(chosen.at(committed.index), committed.value);
    }
    refused.insert(refused.end(), out.refused.begin(), out.refused.end());
  }
  void elect(NodeId id) { input(id, StandForElection{}), run_for(milliseconds(5)); }
  void propose(NodeId id, const Log& values) {
    for (const std::string& value : values) input(id, Propose{value});
    run_for(milliseconds(2));
  }

  uint64_t starts = 0;
  std::map<NodeId, AcceptorLog> disks;
  std::map<NodeId, Log> logs;
  std::map<std::pair<Index, Ballot>, size_t> acceptances;
  std::map<Index, std::string> chosen;
  Log refused;
};

TEST(MultiPaxos, ACommandCostsOneRoundTrip) {
  Cluster cluster({.nodes = 5});
  const uint64_t before = cluster.sent();
  cluster.propose(a, {"x"});
  EXPECT_EQ(cluster.logs[a], Log{"x"});
  EXPECT_EQ(cluster.sent() - before, 8u);
}

TEST(MultiPaxos, ANewLeaderKeepsWhatMayBeChosenAndFillsGaps) {
  Cluster cluster;
  cluster.partition({a});
  cluster.propose(a, {"lost"});
  cluster.unblock(a, b);
  cluster.propose(a, {"kept"});
  cluster.elect(c);  // which has seen neither
  EXPECT_EQ(cluster.logs[c], (Log{"", "kept"}));
  cluster.heal();
  cluster.run_for(milliseconds(100));
  EXPECT_EQ(cluster.logs[a], cluster.logs[c]);
  EXPECT_EQ(cluster.machine(a).role(), MultiPaxos::Role::follower);
}

TEST(MultiPaxos, SurvivesTheCrashOfAll) {
  Cluster cluster;
  cluster.propose(a, {"x", "y"});
  for (const NodeId id : {a, b, c}) cluster.crash(id);
  cluster.restart(b), cluster.restart(c);
  cluster.run_for(seconds(2));
  EXPECT_EQ(cluster.logs[c], (Log{"x", "y"}));
}

TEST(MultiPaxos, CatchesUpInMessagesOfLimitedSize) {
  Cluster cluster({.catch_up_max = 2});
  cluster.crash(c);
  cluster.propose(a, {"1", "2", "3", "4", "5"});
  cluster.restart(c);
  cluster.run_until([&] { return !cluster.logs[c].empty(); }, seconds(1));
  EXPECT_EQ(cluster.logs[c].size(), 2u);
  cluster.run_for(milliseconds(4));
  EXPECT_EQ(cluster.logs[c].size(), 5u);
}

TEST(MultiPaxos, RefusesAsAFollowerAndBeyondItsLimits) {
  Cluster cluster({.window_max = 2, .log_max = 3});
  cluster.propose(b, {"follower"});
  cluster.propose(a, {"1", "2", "window"});
  cluster.propose(a, {"3", "log"});
  EXPECT_EQ(cluster.refused, (Log{"follower", "window", "log"}));
}

TEST(MultiPaxos, KeepsOneLogWhateverFails) {
  size_t chosen_amid_faults = 0;
  for (uint64_t seed = 1; seed <= 150 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const size_t nodes = 1 + seed % 5;
    Cluster cluster({.nodes = nodes, .seed = seed, .window_max = 8, .catch_up_max = 4});
    cluster.set_path({sim::Delay::exponential({}, milliseconds(15)), 0.15, 0.1});
    Random random(seed);
    for (int i = 0; i < 200; ++i) {
      const NodeId id(1 + random.below(nodes));
      if (!cluster.running(id)) cluster.restart(id);
      if (random.chance(0.05)) cluster.crash(id);
      if (random.chance(0.05)) cluster.heal(), cluster.partition({id});
      if (random.chance(0.1)) cluster.elect(id);
      cluster.propose(id, {fmt::format("{}a", i), fmt::format("{}b", i)});
      cluster.run_for(milliseconds(random.between(0, 30)));
    }
    if (nodes >= 3) chosen_amid_faults += cluster.chosen.size();
    cluster.heal(), cluster.set_path({});
    for (uint64_t i = 1; i <= nodes; ++i)
      if (!cluster.running(NodeId(i))) cluster.restart(NodeId(i));
    cluster.run_for(seconds(2));
    for (uint64_t i = 1; i <= nodes; ++i) cluster.propose(NodeId(i), {"last"});
    cluster.run_for(seconds(1));
    for (const auto& [id, log] : cluster.logs) EXPECT_TRUE(!log.empty() && log.back() == "last");
  }
  EXPECT_GT(chosen_amid_faults, 1500u);
}

}  // namespace

}  // namespace coterie::paxos
