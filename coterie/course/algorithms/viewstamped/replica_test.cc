// Viewstamped Replication: its rules one by one, the two in which it differs from the paper, and
// seeded runs in which all replicas must commit the same, each request once.
#include "coterie/course/algorithms/viewstamped/replica.h"

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::viewstamped {

namespace {

using Kind = Message::Kind;
using Status = Replica::Status;
using Log = std::vector<Request>;
constexpr NodeId a(1), b(2), c(3);
const Request x{1, 1, "x"}, y{2, 1, "y"}, z{3, 1, "z"};

Replica::Effects hear(Replica& replica, NodeId from, const Message& message) {
  Replica::Effects out;
  replica.step(Received<Message>{from, message}, {}, out);
  return out;
}

struct Cluster : sim::MessageSimulator<Replica> {
  explicit Cluster(const Options& options = {}, uint64_t seed = 1) : MessageSimulator({seed}) {
    on_effects([this](NodeId id, const Effects& out) { check(id, out); });
    for (uint64_t i = 1; i <= options.replicas; ++i) {
      add(NodeId(i), [this, options](NodeId id, Now now) {
        Options own = options;
        own.self = id;
        if (disks[id].nonce++ == 0) return Replica(own, std::nullopt, now);
        return Replica(own, disks[id], now);
      });
    }
    run_for(milliseconds(2));
  }
  void check(NodeId id, const Effects& out) {
    if (out.store_view) disks[id].view = *out.store_view;
    for (const auto& [index, request] : out.committed) {
      if (index.value > committed.size()) {
        committed.push_back(request);
        EXPECT_EQ(request.number, ++answered[request.client]);
      }
      EXPECT_EQ(committed.at(index.value - 1), request);
    }
    repeated += out.repeated.size(), refused += out.refused.size();
  }
  void ask(NodeId id, const Request& request) { input(id, request), run_for(milliseconds(2)); }
  size_t without_memory() const {
    size_t count = 0;
    for (NodeId id(1); id.value <= size(); id = id.next())
      count += !running(id) || machine(id).status() == Status::recovering ? 1 : 0;
    return count;
  }

  std::map<NodeId, Restart> disks;
  Log committed;
  std::map<uint64_t, uint64_t> answered;
  size_t repeated = 0, refused = 0;
};

TEST(Viewstamped, ARequestCostsOneRoundTrip) {
  Cluster cluster({.replicas = 5});
  const uint64_t before = cluster.sent();
  cluster.ask(a, x);
  EXPECT_EQ(cluster.committed, Log{x});
  EXPECT_EQ(cluster.sent() - before, 8u);
}

TEST(Viewstamped, RefusesAsABackupAndWithAFullLog) {
  Cluster cluster({.log_max = 1});
  cluster.ask(b, z), cluster.ask(a, x), cluster.ask(a, y);
  EXPECT_EQ(cluster.committed, Log{x});
  EXPECT_EQ(cluster.refused, 2u);
}

TEST(Viewstamped, TheNextPrimaryKnowsARequestThatItNeverSaw) {
  Cluster cluster;
  cluster.block(a, b);
  cluster.ask(a, x);
  cluster.crash(a);
  cluster.run_for(seconds(1));
  cluster.ask(b, x);
  EXPECT_EQ(cluster.machine(b).log(), Log{x});
  EXPECT_EQ(cluster.repeated, 1u);
}

TEST(Viewstamped, ADeadPrimaryInLineCostsAnotherTimeout) {
  Cluster cluster({.replicas = 5});
  cluster.crash(a), cluster.crash(b);
  cluster.run_until([&] { return cluster.machine(c).leads(); }, seconds(1));
  EXPECT_EQ(cluster.now().ms_floor(), 1 + 2 * 300 + 2);
}

TEST(Viewstamped, TheLogOfALaterViewBeatsALongerOne) {
  Replica replica({.self = c}, std::nullopt, {});
  hear(replica, a, {.kind = Kind::new_state, .last = Index(2), .entries = {x, y}});
  hear(replica, b, {Kind::do_view_change, 2, 1, Index(1), Index(), {z}});
  EXPECT_EQ(replica.log(), Log{z});
  Replica::Effects out;
  replica.step(x, {}, out);  // its client tries again
  EXPECT_EQ(replica.log(), (Log{z, x}));
}

TEST(Viewstamped, KeepsItsLogUntilTheStateOfALaterViewHasCome) {
  Replica replica({.self = c}, std::nullopt, {});
  hear(replica, a, {.kind = Kind::prepare, .last = Index(1), .entries = {x}});
  const auto asked = hear(replica, b, {Kind::prepare, 1, 1, Index(2), Index(1), {y}});
  EXPECT_EQ(asked.messages.at(0).message.kind, Kind::get_state);
  const Message log = hear(replica, a, {Kind::start_view_change, 3}).messages.back().message;
  EXPECT_EQ(log.entries, Log{x});
  EXPECT_EQ(log.last_normal_view, 0u);
}

TEST(Viewstamped, NeverRecoversIntoAViewThatItHasLeft) {
  Replica before({.self = c}, std::nullopt, {});
  const uint64_t stored = hear(before, b, {Kind::start_view_change, 1}).store_view.value();
  Replica replica({.self = c}, Restart{7, stored}, {});
  for (const NodeId from : {a, b})
    hear(replica, from, {.kind = Kind::recovery_response, .nonce = 7});
  EXPECT_EQ(replica.status(), Status::recovering);

  Cluster cluster;  // the others come along
  cluster.disks[c].view = stored;
  cluster.crash(c), cluster.restart(c);
  cluster.run_for(milliseconds(100));
  EXPECT_EQ(cluster.without_memory(), 0u);
  EXPECT_TRUE(cluster.machine(b).leads());
}

TEST(Viewstamped, IsSilentUntilAMajorityHasAnsweredThisRecovery) {
  Replica replica({.self = c}, Restart{7}, {});
  hear(replica, a, {Kind::recovery_response, 0, 0, Index(1), Index(1), {x}, 7});
  hear(replica, b, {.kind = Kind::recovery_response, .nonce = 6});
  hear(replica, NodeId(4), {.kind = Kind::recovery_response, .nonce = 7});
  EXPECT_TRUE(hear(replica, b, {Kind::start_view_change, 1}).messages.empty());
  EXPECT_EQ(hear(replica, b, {.kind = Kind::recovery_response, .nonce = 7}).committed.size(), 1u);
}

TEST(Viewstamped, StopsWhenAMajorityHasLostItsMemory) {
  Cluster cluster;
  for (const NodeId id : {b, c}) cluster.crash(id), cluster.restart(id);
  cluster.ask(a, x);
  cluster.run_for(seconds(5));
  EXPECT_TRUE(cluster.committed.empty());
}

TEST(Viewstamped, KeepsOneLogWhateverFails) {
  size_t committed_amid_faults = 0;
  for (uint64_t seed = 1; seed <= 120 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const size_t replicas = 3 + seed % 3;
    Cluster cluster({.replicas = replicas, .timeout = milliseconds(120)}, seed);
    cluster.set_path({sim::Delay::pareto(milliseconds(3), 1, seconds(1)), 0.15, 0.1});
    Random random(seed);
    for (int i = 0; i < 300; ++i) {
      const NodeId id(1 + random.below(replicas));
      if (!cluster.running(id)) cluster.restart(id);
      if (random.chance(0.05) && 2 * (cluster.without_memory() + 1) < replicas) cluster.crash(id);
      if (random.chance(0.08)) cluster.heal();
      if (random.chance(0.04)) cluster.partition({id});
      const uint64_t client = random.below(5);
      cluster.ask(id, {client, cluster.answered[client] + 1});
      cluster.run_for(milliseconds(random.between(0, 30)));
    }
    committed_amid_faults += cluster.committed.size();
    cluster.heal(), cluster.set_path({});
    for (uint64_t i = 1; i <= replicas; ++i)
      if (!cluster.running(NodeId(i))) cluster.restart(NodeId(i));
    cluster.run_for(seconds(2));
    cluster.ask(cluster.machine(a).primary(), {9, 1});
    EXPECT_EQ(cluster.answered[9], 1u);
    for (uint64_t i = 1; i <= replicas; ++i)
      EXPECT_EQ(cluster.machine(NodeId(i)).log(), cluster.committed);
  }
  EXPECT_GT(committed_amid_faults, 2000u);
}

}  // namespace

}  // namespace coterie::viewstamped
