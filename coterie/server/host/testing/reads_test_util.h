// Simulated runs that check read leases and the reads of mixed pipelines. Each returns what went wrong,
// or nothing. tests/mutants repeats them with planted bugs.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/node/requests/reads.h"

namespace coterie::node::testing {

// Three nodes with leases. Each has a client that increments a counter, and one that reads it. No
// read may return less than an earlier reply has shown.
class LeaseRun {
 public:
  explicit LeaseRun(uint64_t seed) : cluster(3, seed), random(seed) {
    cluster.options.replica.may_have_promised_leases = true;
    cluster.becomes_whole();
    cluster.ask(1, {"set", "counter", "0"});
  }

  void run_for(Duration length) {
    for (const Instant end = cluster.simulation.now() + length; cluster.simulation.now() < end;) {
      const uint64_t id = 1 + random.below(3);
      const bool writes = random.chance(write_share);
      cluster.simulation.poke(NodeId(id), [this, id, writes] { ask(id, writes); });
      cluster.run_until([this] { return collect(), false; }, microseconds(random.between(50, 800)));
    }
  }

  // The node's packets are lost, but the others see its connections close, so they elect at once.
  void cut(uint64_t id, std::initializer_list<uint64_t> others) {
    for (const uint64_t other : others) {
      cluster.cut(id, other);
      cluster.simulation.poke(NodeId(other), [this, id, other] {
        cluster.at(other)->on_link(NodeId(id), world::LinkChange::incoming_down);
      });
    }
  }

  // New clients take the place of those that wait at the node.
  void give_up_at(uint64_t id) {
    std::erase_if(asked_, [&](const auto& one) { return one.first.first == id; });
  }

  void restart(uint64_t id) {
    give_up_at(id);
    cluster.restart(id);
  }

  NodeCluster cluster;
  Random random;
  double write_share = 0.15;
  int64_t shown = 0;  // the highest value in any reply
  std::string wrong;

 private:
  struct Asked {
    Ticket ticket = 0;
    int64_t least = 0;
  };

  void ask(uint64_t id, bool writes) {
    cluster.control(id).set_parameters({.read_leases = NodeParameters::ReadLeases::all});
    if (asked_.contains({id, writes})) return;
    TestNode& node = *cluster.at(id);
    asked_[{id, writes}] = {
        writes ? node.write({"incr", "counter"}) : node.read({"get", "counter"}), shown};
  }

  void collect() {
    std::erase_if(asked_, [&](const auto& one) {
      const uint64_t id = one.first.first;
      const auto answer = cluster.at(id)->replies.extract(one.second.ticket);
      if (answer.empty()) return false;
      const std::string& reply = answer.mapped();
      if (reply[0] == '-') return true;
      const int64_t value = std::stoll(reply.substr(reply[0] == ':' ? 1 : reply.find('\n') + 1));
      if (value < one.second.least)
        wrong = fmt::format("stale read: node {} answers {} after {}", id, value, one.second.least);
      shown = std::max(shown, value);
      return true;
    });
  }

  std::map<std::pair<uint64_t, bool>, Asked> asked_;  // by node, and whether it writes
};

// One node is cut off, and its clock is slower than the others by `slower_percent`.
inline std::string leases_under_faults(uint64_t seed, int64_t slower_percent) {
  LeaseRun run(seed);
  const uint64_t leader = run.cluster.leader(), second = 1 + leader % 3, third = 1 + second % 3;
  const uint64_t fault = seed % 3;
  run.cluster.simulation.set_drift(NodeId(fault == 0 ? second : leader), -slower_percent * 10'000);
  run.run_for(milliseconds(run.random.between(300, 340)));
  if (fault == 0) {
    run.cut(second, {leader, third});
  } else if (fault == 1) {
    run.cut(leader, {second, third});
  } else {  // the only node that has promised restarts
    run.cut(leader, {third});
    run.run_for(milliseconds(400));
    run.write_share = 0;
    run.run_for(milliseconds(10));
    run.cluster.simulation.heal();
    run.cluster.comes_to_agree();
    run.cut(leader, {third});
    run.run_for(milliseconds(run.random.between(300, 400)));
    run.cut(leader, {second});
    run.restart(second);
    run.write_share = 0.15;
  }
  run.run_for(milliseconds(400));
  const int64_t before = run.shown;
  run.run_for(seconds(1));
  return run.wrong.empty() && run.shown == before ? "writes have stopped" : run.wrong;
}

inline std::string leases_with_a_stalled_disk(uint64_t seed) {
  LeaseRun run(seed);
  run.run_for(milliseconds(300));
  run.cluster.simulation.stall_disk(NodeId(1 + run.cluster.leader() % 3));
  run.run_for(milliseconds(300));
  const int64_t before = run.shown;
  run.run_for(milliseconds(50));
  return run.shown == before ? "writes have stopped" : run.wrong;
}

// A follower's disk hangs while it has no lease, so it is sent only the first of some writes. Then it
// gets a lease again.
inline std::string leases_with_a_returning_holder(uint64_t seed) {
  LeaseRun run(seed);
  sim::Simulation& simulation = run.cluster.simulation;
  run.cluster.options.replica.raft.append_bytes_max = 64;
  run.cluster.options.replica.raft.in_flight_messages_max = 1;
  for (uint64_t id = 1; id <= 3; ++id) run.restart(id);
  run.cluster.becomes_whole();
  run.run_for(milliseconds(300));
  const NodeId leader(run.cluster.leader()), holder(1 + leader.value % 3);
  simulation.run_for(milliseconds(1'500));  // without reads the leases end
  simulation.stall_disk(holder);
  for (int i = 0; i < 10; ++i) run.cluster.ask(leader.value, {"incr", "counter"});
  run.cluster.ask(leader.value, {"get", "counter"});
  run.write_share = 0;
  for (int i = 0; i < 10; ++i) {
    run.run_for(milliseconds(10));
    run.give_up_at(holder.value);
  }
  return run.wrong;
}

// Commands that a connection gives to its node in one turn, while a write is among them.
inline std::vector<NodeCluster::Answer> send_pipeline(NodeCluster& cluster, uint64_t id,
                                                      const std::vector<CommandWords>& commands) {
  std::vector<NodeCluster::Answer> answers;
  cluster.send(id, [&](Node&) {
    for (const CommandWords& command : commands)
      answers.push_back({&cluster, id, cluster.at(id)->write(command)});
    return answers.back().ticket;
  });
  return answers;
}

// The reply to the GET of INCR, GET, INCR at a follower, which gets both writes from the log or from a snapshot.
inline std::string read_between_writes(bool by_snapshot) {
  NodeCluster cluster(3);
  cluster.simulation.run_for(seconds(3));
  const uint64_t leader = cluster.leader(), follower = 1 + leader % 3;
  const auto pipeline =
      send_pipeline(cluster, follower, {{"incr", "n"}, {"get", "n"}, {"incr", "n"}});
  if (by_snapshot) {
    cluster.simulation.block(NodeId(leader), NodeId(follower));
    cluster.simulation.run_for(seconds(1));
    cluster.simulation.link(NodeId(leader), NodeId(follower)).break_now();
    cluster.fill(leader, 100);
    cluster.simulation.heal();
  }
  return cluster.await(pipeline[1]);
}

// The lengths that successive reads at a follower see of a growing string. The first rounds are
// answered too late and are asked again, behind later ones that are answered just in time.
inline std::vector<int> reads_with_late_rounds() {
  NodeCluster cluster(3);
  cluster.simulation.run_for(seconds(3));
  const uint64_t leader = cluster.leader(), follower = 1 + leader % 3;
  sim::Link& link = cluster.simulation.link(NodeId(follower), NodeId(leader));
  sim::LinkOptions options = link.options();
  std::vector<NodeCluster::Answer> reads;
  for (int i = 0; i < 60; ++i) {
    const Duration delay = Reads::usual_round_patience + milliseconds(i == 0 ? 100 : -100);
    options.delay = sim::Delay::constant(delay);
    link.set_options(options);
    cluster.simulation.poke(NodeId(follower), [&] {
      reads.push_back({&cluster, follower, cluster.at(follower)->read({"strlen", "text"})});
    });
    cluster.simulation.run_for(milliseconds(20));
    cluster.ask(leader, {"append", "text", "x"});
  }
  std::vector<int> lengths;
  for (const std::string& reply : cluster.await_all(reads))
    lengths.push_back(std::stoi(reply.substr(1)));
  return lengths;
}

}  // namespace coterie::node::testing
