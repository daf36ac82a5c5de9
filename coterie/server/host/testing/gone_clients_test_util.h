// Schedules in which workers wait for jobs at a follower and then go away. Each returns what went wrong, or
// nothing: every pushed job must be delivered or still be in its list.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {

class JobQueue {
 public:
  explicit JobQueue(uint64_t seed) : cluster(3, seed) {
    cluster.simulation.run_for(seconds(3));
    leader = cluster.leader();
    home = 1 + leader % 3;
  }

  void add_workers(int count) {
    for (int i = 0; i < count; ++i) workers.push_back(cluster.send(home, {"brpop", "jobs", "0"}));
  }
  // They close their connections, in the order that puts the first one's cancellation first.
  void workers_leave() {
    cluster.simulation.poke(NodeId(home), [this] {
      for (auto worker = workers.rbegin(); worker != workers.rend(); ++worker)
        cluster.control(home).cancel(worker->ticket);
    });
    pass(1);
  }
  void push(int count) {
    for (int i = 0; i < count; ++i) cluster.ask(leader, {"lpush", "jobs", "job"});
    pushed += count;
  }
  void cut_off_home() { cluster.simulation.partition({NodeId(home)}); }
  // What was on its way is lost.
  void reconnect_home() {
    for (uint64_t other = 1; other <= 3; ++other) {
      if (other == home) continue;
      cluster.simulation.link(NodeId(home), NodeId(other)).break_now();
      cluster.simulation.link(NodeId(other), NodeId(home)).break_now();
    }
    cluster.simulation.heal();
  }
  void pass(int64_t ms) { cluster.simulation.run_for(milliseconds(ms)); }

  std::string verdict() {
    pass(3'000);
    int64_t found = std::atoll(cluster.ask(leader, {"llen", "jobs"}).c_str() + 1);
    for (uint64_t node = 1; node <= 3; ++node) {
      if (cluster.at(node) == nullptr) continue;
      found += std::ranges::count_if(cluster.at(node)->replies, [](const auto& one) {
        return one.second.ends_with("job\r\n");
      });
    }
    return found == pushed ? "" : std::to_string(pushed - found) + " jobs are lost";
  }

  NodeCluster cluster;
  uint64_t leader = 0, home = 0;
  std::vector<NodeCluster::Answer> workers;
  int64_t pushed = 0;
};

enum class Departure : uint8_t { node_stops, node_crashes, node_is_cut_off, clients_leave };

// Jobs are pushed at once after the departure. A worker that stays must get one within half a second.
inline std::string workers_depart(uint64_t seed, Departure departure) {
  JobQueue queue(seed);
  queue.add_workers(20);
  queue.pass(100);
  const auto survivor = queue.cluster.send(queue.leader, {"brpop", "jobs", "0"});
  queue.pass(100);
  if (departure == Departure::node_stops && !queue.cluster.stop(queue.home))
    return "it does not stop";
  if (departure == Departure::node_crashes) queue.cluster.simulation.crash(NodeId(queue.home));
  if (departure == Departure::node_is_cut_off || departure == Departure::clients_leave)
    queue.cut_off_home();
  queue.push(1);
  if (departure == Departure::clients_leave) {
    queue.workers_leave();
    queue.cluster.simulation.heal();
  }
  queue.pass(500);
  const bool served = survivor.has_come();
  queue.push(30);
  const std::string lost = queue.verdict();
  return lost.empty() && !served ? "a worker waits beside a job" : lost;
}

// A node that is cut off holds a push, and then its workers give up.
inline std::string workers_leave_behind_an_unsent_push(uint64_t seed) {
  JobQueue queue(seed);
  queue.add_workers(3);
  queue.pass(100);
  queue.cut_off_home();
  queue.pass(2'000);
  queue.cluster.send(queue.home, {"lpush", "jobs", "job"});
  ++queue.pushed;
  queue.pass(100);
  queue.workers_leave();
  queue.reconnect_home();
  return queue.verdict();
}

// Their requests, or their node's acceptances, are lost on the way to the leader.
inline std::string workers_leave_after_a_lost_request(uint64_t seed, bool acceptance) {
  JobQueue queue(seed);
  if (acceptance) queue.add_workers(3);
  queue.pass(100);
  queue.cluster.simulation.block(NodeId(queue.home), NodeId(queue.leader));
  if (!acceptance) queue.add_workers(3);
  queue.push(3);
  queue.pass(200);
  queue.workers_leave();
  queue.reconnect_home();
  return queue.verdict();
}

// The node learns of the reservation only from a snapshot.
inline std::string worker_catches_up_by_snapshot(uint64_t seed) {
  JobQueue queue(seed);
  queue.add_workers(1);
  queue.pass(100);
  queue.cut_off_home();
  queue.push(1);
  queue.pass(1'000);
  queue.cluster.fill(queue.leader, 100);
  queue.reconnect_home();
  const std::string lost = queue.verdict();
  const bool served = queue.workers[0].has_come();
  return lost.empty() && !served ? "a worker waits beside a job" : lost;
}

}  // namespace coterie::node::testing
