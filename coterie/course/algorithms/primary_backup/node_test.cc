// Primary-backup replication: its rules one by one, then seeded faults under the checker of
// linearizability.
#include "coterie/course/algorithms/primary_backup/node.h"

#include <algorithm>
#include <ranges>

#include <gtest/gtest.h>

#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::primary_backup {

namespace {

using Values = std::vector<uint64_t>;
constexpr NodeId one(1), two(2), three(3);

// Replicas 1 to 3, the view service 4 to 6.
struct Cluster {
  explicit Cluster(Options options = {}, const sim::MessageSimulatorOptions& network = {})
      : world(network) {
    options.replicas = {one, two, three};
    options.service = {NodeId(4), NodeId(5), NodeId(6)};
    for (uint64_t i = 1; i <= 6; ++i)
      world.add(NodeId(i), [this, options](NodeId self, Now now) {
        return Node(self, options, disks[self], now);
      });
    world.on_effects([this](NodeId node, const Effects& effects) {
      disks[node].store(effects);
      if (effects.view) {
        EXPECT_EQ(views.emplace(effects.view->epoch, *effects.view).first->second, *effects.view);
      }
      for (const uint64_t value : effects.confirmed)
        confirmed[value] = {world.now(), place(node, value)};
      refused.insert(refused.end(), effects.refused.begin(), effects.refused.end());
    });
    world.run_for(milliseconds(250));
  }
  // Whether it is confirmed in that time.
  bool write(NodeId node, uint64_t value, Duration time = milliseconds(2)) {
    world.input(node, Write{value});
    world.run_for(time);
    return confirmed.contains(value);
  }
  size_t place(NodeId node, uint64_t value) {  // from 1; 0: it is not there
    const std::vector<LogEntry>& log = disks[node].log;
    const auto found = std::ranges::find(log.rbegin(), log.rend(), value, &LogEntry::value);
    return static_cast<size_t>(log.rend() - found);
  }
  Values values(NodeId node) {
    return std::ranges::to<Values>(std::views::transform(disks[node].log, &LogEntry::value));
  }
  const View& view() const { return views.rbegin()->second; }

  struct Confirmation {
    Instant at;
    size_t place = 0;
  };
  sim::MessageSimulator<Node> world;
  std::map<NodeId, Disk> disks;
  std::map<uint64_t, View> views;
  std::map<uint64_t, Confirmation> confirmed;
  Values refused;
};

TEST(PrimaryBackup, EachModeWaitsForItsBackups) {
  for (const Mode mode : {Mode::asynchronous, Mode::semi_synchronous, Mode::synchronous}) {
    Cluster cluster({.mode = mode});
    EXPECT_EQ(cluster.write(one, 1, {}), mode == Mode::asynchronous);
    EXPECT_TRUE(cluster.write(one, 2));
    cluster.world.crash(three);
    EXPECT_EQ(cluster.write(one, 3), mode != Mode::synchronous);
    cluster.world.crash(two);
    EXPECT_EQ(cluster.write(one, 4, milliseconds(499)), mode == Mode::asynchronous);
    EXPECT_EQ(cluster.write(one, 5), mode != Mode::synchronous);
    EXPECT_TRUE(cluster.write(one, 6, seconds(1)));
    EXPECT_TRUE(cluster.view().backups.empty());
  }
}

TEST(PrimaryBackup, TheEpochStopsAPrimaryThatWasReplaced) {
  Cluster cluster;
  cluster.world.partition({one});
  cluster.world.run_for(seconds(2));
  EXPECT_EQ(cluster.view(), (View{2, two, {three}}));
  EXPECT_TRUE(cluster.world.machine(one).replica()->serves());
  cluster.world.heal();
  EXPECT_FALSE(cluster.write(one, 1));
  EXPECT_FALSE(cluster.world.machine(one).replica()->serves());
  EXPECT_EQ(cluster.values(three), Values{});
}

TEST(PrimaryBackup, WhatOnlyTheOldPrimaryHadIsDiscardedOrKeepsItOut) {
  for (const bool discards : {true, false}) {
    Cluster cluster({.mode = Mode::asynchronous, .discards_diverged = discards});
    cluster.write(one, 1);
    cluster.world.partition({one});
    EXPECT_TRUE(cluster.write(one, 2, seconds(2)));
    cluster.world.heal();
    EXPECT_TRUE(cluster.write(two, 3, seconds(2)));
    EXPECT_EQ(cluster.values(one), (Values{1, discards ? 3u : 2u}));
    EXPECT_EQ(cluster.view().backups.size(), discards ? 2u : 1u);
  }
}

TEST(PrimaryBackup, PromotesNeitherAStaleReplicaNorOneThatIsBarred) {
  Cluster cluster({.never_promoted = {three}});
  cluster.world.crash(two);
  EXPECT_TRUE(cluster.write(one, 1, seconds(2)));
  cluster.world.crash(one), cluster.world.restart(two);
  cluster.world.run_for(seconds(5));
  EXPECT_EQ(cluster.view(), (View{2, one, {three}}));
  cluster.world.restart(one);
  EXPECT_FALSE(cluster.write(one, 2, seconds(1)));  // not in its old epoch
  EXPECT_TRUE(cluster.write(one, 3));
  EXPECT_EQ(cluster.values(two), (Values{1, 3}));
}

TEST(PrimaryBackup, AReplicaCatchesUpUnderLoadInSmallMessages) {
  Cluster cluster({.append_max = 5});
  cluster.world.on_event([](const sim::TraceEvent&, const Message* message) {
    const auto* append = std::get_if<Append>(message);
    EXPECT_TRUE(append == nullptr || append->entries.size() <= 5);
  });
  cluster.world.partition({two, three});
  for (uint64_t value = 1; value <= 3'000; ++value) {
    if (value == 2'000) cluster.world.heal();
    cluster.write(one, value, microseconds(700));
  }
  EXPECT_GE(cluster.view().epoch, 3u);
  EXPECT_EQ(cluster.view().backups.size(), 2u);
}

TEST(PrimaryBackup, AReplicaIsProposedOnlyWhenItHasAllThatIsConfirmed) {
  Replica primary(one, {.replicas = {one, two}, .service = {three}}, {}, {});
  const auto step = [&](int64_t ms, Input input) {
    Effects out;
    primary.step(std::move(input), {Instant() + milliseconds(ms), {}}, out);
    return out;
  };
  const auto proposed = [&](int64_t ms) {
    return std::get<Ping>(step(ms, Tick{}).messages.back().message).backups;
  };
  step(0, Received<Message>{three, View{2, one, {}}});
  EXPECT_EQ(step(1, Write{1}).confirmed, Values{1});
  step(2, Received<Message>{two, AppendReply{2, true, 0}});
  EXPECT_EQ(step(3, Write{2}).confirmed, Values{});  // it waits for the one that is close
  EXPECT_TRUE(proposed(100).empty());
  step(101, Received<Message>{two, AppendReply{2, true, 1}});
  EXPECT_TRUE(proposed(200).contains(two));
  EXPECT_EQ(step(60'000, Tick{}).confirmed, Values{});  // only a new view ends that wait
}

TEST(PrimaryBackup, RefusesWhatItCannotTake) {
  Cluster cluster({.unconfirmed_max = 1});
  cluster.write(one, 1, {}), cluster.write(one, 2), cluster.write(two, 3),
      cluster.write(NodeId(4), 4);
  EXPECT_EQ(cluster.refused, (Values{2, 3, 4}));
}

void inject_fault(sim::MessageSimulator<Node>& world, Random& random) {
  const NodeId node(1 + random.below(random.chance(0.5) ? 3 : 6));
  const Duration lasts = milliseconds(random.between(1, 3'000));
  if (random.chance(0.5)) {
    world.partition({node, NodeId(1 + random.below(6))});
    world.after(lasts, [&world] { world.heal(); });
  } else if (world.running(node)) {
    world.crash(node);
    world.after(lasts, [&world, node] { world.restart(node); });
  }
}

// Each write counts one up, and its place in the log is the result.
checker::History as_increments(Cluster& cluster, const std::map<uint64_t, Instant>& called) {
  checker::History history;
  for (const auto& [value, at] : called) {
    const auto found = cluster.confirmed.find(value);
    if (found == cluster.confirmed.end() && cluster.place(one, value) == 0) continue;
    checker::Operation& operation = history.emplace_back();
    operation.client = static_cast<uint32_t>(value);
    operation.calls = {{"incr", "x", {}}};
    operation.called_ns = at.ns;
    if (found == cluster.confirmed.end()) {
      operation.outcome = checker::Outcome::unknown;
    } else {
      operation.returned_ns = found->second.at.ns;
      operation.result = checker::Value::of(static_cast<int64_t>(found->second.place));
    }
  }
  return history;
}

// Clients write to any replica. Returns how many confirmed writes are not in their place in the end.
size_t lost_under_faults(Mode mode, uint64_t seed) {
  SCOPED_TRACE(fmt::format("seed {}", seed));
  Cluster cluster({.mode = mode, .append_max = 8},
                  {seed, {sim::Delay::exponential({}, milliseconds(10)), 0.05, 0.05}});
  Random random(seed);
  std::map<uint64_t, Instant> called;
  for (uint64_t value = 1; value <= 1'000; ++value) {
    if (random.chance(0.02)) inject_fault(cluster.world, random);
    called[value] = cluster.world.now();
    cluster.write(NodeId(1 + random.below(3)), value, milliseconds(25));
  }
  cluster.world.run_for(seconds(6));
  EXPECT_TRUE(cluster.write(cluster.view().primary, 0, seconds(2)));
  cluster.confirmed.erase(0);
  EXPECT_EQ(cluster.values(one), cluster.values(two));
  EXPECT_EQ(cluster.values(one), cluster.values(three));
  EXPECT_GT(cluster.confirmed.size(), 20u);
  size_t lost = 0;
  for (const auto& [value, confirmation] : cluster.confirmed)
    lost += cluster.place(one, value) == confirmation.place ? 0 : 1;
  if (mode == Mode::synchronous) {
    EXPECT_EQ(check_history(as_increments(cluster, called), checker::Model::counter).why, "");
  }
  return lost;
}

TEST(PrimaryBackup, SynchronousLosesNothingUnderAllFaults) {
  for (uint64_t seed = 1; seed <= 150 && !HasFailure(); ++seed)
    EXPECT_EQ(lost_under_faults(Mode::synchronous, seed), 0u) << "seed " << seed;
}

TEST(PrimaryBackup, TheOtherModesConvergeButLoseConfirmedWrites) {
  for (const Mode mode : {Mode::asynchronous, Mode::semi_synchronous}) {
    size_t lost = 0;
    for (uint64_t seed = 1; seed <= 20; ++seed) lost += lost_under_faults(mode, seed);
    EXPECT_GT(lost, 20u);
  }
}

}  // namespace

}  // namespace coterie::primary_backup
