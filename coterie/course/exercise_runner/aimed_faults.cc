// See aimed_faults.h.
#include "coterie/course/exercise_runner/aimed_faults.h"

#include <algorithm>

namespace coterie::exercise {

namespace {

constexpr Duration moment_wait_max = seconds(2);
constexpr Duration store_wait_max = milliseconds(300);
// A request reaches its node within 2 ms, and a round trip between nodes takes 4 to 16 ms. So a cut
// in this span lets the first round of messages leave, and drops the second.
constexpr Duration first_round_sent = milliseconds(3), second_round_span = milliseconds(16);
// Time for the clients to see what a fault has done, before the next one covers it up.
constexpr Duration aftermath = milliseconds(100);

class AimedFaults {
 public:
  AimedFaults(Cluster& cluster, const Clients& clients, uint64_t seed)
      : cluster_(cluster), clients_(clients), random_(hash_of("aimed faults", seed)) {}

  void strike(const Aim& aim) {
    const std::optional<NodeId> node = await(aim);
    if (!node) return;
    switch (aim.strike) {
      case Aim::Strike::crash_all:
      case Aim::Strike::crash_all_twice:
        crash_all(aim.strike == Aim::Strike::crash_all_twice);
        break;
      case Aim::Strike::crash_peers:
        // If they acknowledge before they store, only one node has the write afterwards.
        crash_before_store(peers_of(*node));
        restart_all();
        break;
      case Aim::Strike::cut_second_round:
        cut_second_round(*node);
        break;
    }
    cluster_.run_for(aftermath);
  }

 private:
  // Runs up to the moment, and returns the node that serves its request.
  std::optional<NodeId> await(const Aim& aim) {
    std::optional<NodeId> node;
    const size_t first = clients_.exchanges().size();
    const auto has_come = [&] {
      for (const Exchange& one : clients_.exchanges().subspan(first)) {
        const Instant moment = aim.follows_reply() ? one.returned : one.called;
        if (moment == cluster_.now() && aim.at(one)) node = NodeId(one.node);
      }
      return node.has_value();
    };
    return cluster_.run_until(has_come, moment_wait_max) ? node : std::nullopt;
  }

  void crash_all(bool twice) {
    for (const NodeId node : cluster_.nodes()) cluster_.crash(node);
    if (twice) {
      cluster_.run_for(downtime());
      crash_before_store(cluster_.nodes());
    }
    restart_all();
  }

  // The replies to the first round still arrive. Until it resends, only `node` has the write.
  void cut_second_round(NodeId node) {
    cluster_.run_for(first_round_sent);
    for (const NodeId peer : peers_of(node)) cluster_.block(node, peer);
    cluster_.run_for(second_round_span);
    cluster_.heal();
  }

  std::vector<NodeId> peers_of(NodeId node) const {
    std::vector<NodeId> peers = cluster_.nodes();
    std::erase(peers, node);
    return peers;
  }

  // Nodes that are down start first, since they may store something as they start.
  void crash_before_store(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) {
      cluster_.crash_at(node, Cluster::CrashPoint::before_store);
      cluster_.restart(node);
    }
    const auto runs = [&](NodeId node) { return cluster_.running(node); };
    cluster_.run_until([&] { return std::none_of(nodes.begin(), nodes.end(), runs); },
                       store_wait_max);
    for (const NodeId node : nodes) cluster_.crash_at(node, Cluster::CrashPoint::none);
  }

  void restart_all() {
    cluster_.run_for(downtime());
    for (const NodeId node : cluster_.nodes()) cluster_.restart(node);
  }

  // Much shorter than a lease.
  Duration downtime() { return milliseconds(random_.between(10, 40)); }

  Cluster& cluster_;
  const Clients& clients_;
  Random random_;
};

}  // namespace

void run_aimed_faults(Cluster& cluster, const Clients& clients, const Workload& workload,
                      const Faults& faults, uint64_t seed) {
  AimedFaults aimed(cluster, clients, seed);
  for (const Aim& aim : workload.aims()) {
    const bool cuts = aim.strike == Aim::Strike::cut_second_round;
    if (faults.contains(cuts ? FaultKind::partitions : FaultKind::crashes)) aimed.strike(aim);
  }
}

}  // namespace coterie::exercise
