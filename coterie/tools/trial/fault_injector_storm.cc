// The fault `storm` disturbs an election: the leader crashes, and while the others elect a new one,
// voters crash and restart at once, disks are slow, and links fail one way. What a node promised
// before a crash must hold after it. Faults that strike at times of their own hardly ever meet the
// few milliseconds in which that matters.
#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/fault_injector.h"

namespace coterie::trial {

namespace {
constexpr int64_t slowness_max = 20;
constexpr double of_promises = 0.5;  // that are followed by a crash, or made on a disk that stalls
constexpr int64_t death_us_max = 20'000;
constexpr int64_t stall_ms_max = 100;
constexpr int64_t link_down_ms_max = 400;
constexpr double of_nodes = 0.6;  // of what happens in a storm; the rest happens to links
}  // namespace

std::optional<NodeId> FaultInjector::leader() const {
  std::optional<std::pair<Term, NodeId>> newest;
  for (NodeId node : nodes_) {
    const raft::Raft* raft = raft_of(simulation_, node);
    if (raft == nullptr || raft->role() != raft::Role::leader) continue;
    newest = std::max(newest, std::optional(std::pair(raft->term(), node)));
  }
  return newest ? std::optional(newest->second) : std::nullopt;
}

std::optional<NodeId> FaultInjector::leader_for(const PlannedFault& fault) const {
  return groups_ == nullptr ? leader() : groups_->some_leader(fault.seed);
}

bool FaultInjector::crash_in_storm(NodeId node, sim::CrashKind kind, uint64_t seed) {
  constexpr Duration down = milliseconds(1);
  if (!crash(node, kind, seed, down)) return false;
  decided_crash(*storm_, node, kind, down, seed);
  return true;
}

bool FaultInjector::storm(const PlannedFault& fault) {
  const auto leading = leader_for(fault);
  storm_ = &fault;
  if (!leading || !crash_in_storm(*leading, sim::CrashKind::process, fault.seed)) return false;
  COTERIE_COVERAGE_MARK("simulated storm in an election");
  Random random(fault.seed);
  for (NodeId node : nodes_) {
    const bool slow = random.chance(0.5);
    const int64_t slowness = random.between(2, slowness_max);
    simulation_.set_slowness(node, slow ? static_cast<double>(slowness) : 1);
    if (slow)
      decided_now(
          fault,
          {.kind = FaultKind::slow, .node = node, .length = fault.length, .amount = slowness});
  }
  undo_later(fault, [this] {
    for (NodeId node : nodes_) simulation_.set_slowness(node, 1);
  });
  storm_until_ = std::max(storm_until_, simulation_.now() + fault.length);
  storm_random_ = Random(random.next());
  storm_on(fault, random, simulation_.now() + fault.length);
  return true;
}

// Whoever has just voted, or just had to give up entries, may crash before anyone notices; the disk
// of whoever stands may stall, so that another one stands in the same term.
void FaultInjector::look_in_storm() {
  if (simulation_.now() >= storm_until_) return;
  for (NodeId node : nodes_) {
    const raft::Raft* raft = raft_of(simulation_, node);
    if (raft == nullptr) continue;
    Promised& promised = promised_[node];
    const Promised before =
        std::exchange(promised, {raft->incarnation(), raft->hard_state().vote,
                                 raft->role() == raft::Role::candidate, raft->log_truncations()});
    if (before.incarnation != promised.incarnation) continue;
    const bool voted = promised.vote && promised.vote != before.vote && !promised.stands;
    const bool cut = promised.truncations != before.truncations;
    const bool stands = promised.stands && !before.stands;
    if ((cut || stands) && storm_random_.chance(of_promises))
      stall(*storm_, node, milliseconds(storm_random_.between(1, stall_ms_max)));
    if ((!voted && !cut) || !storm_random_.chance(of_promises)) continue;
    const uint64_t seed = storm_random_.below(1'000'000);
    unless_healed(microseconds(storm_random_.between(0, death_us_max)),
                  [this, node, seed] { crash_in_storm(node, sim::CrashKind::power, seed); });
  }
}

void FaultInjector::stall(const PlannedFault& of, NodeId node, Duration length) {
  simulation_.stall_disk(node);
  decided_now(of, {.kind = FaultKind::stall, .node = node, .length = length});
  unless_healed(length, [this, node] { simulation_.resume_disk(node); });
}

void FaultInjector::storm_on(const PlannedFault& fault, Random random, Instant end) {
  const Duration pause = milliseconds(random.between(1, std::max<int64_t>(2 * fault.amount, 1)));
  unless_healed(pause, [this, &fault, random, end]() mutable {
    if (simulation_.now() >= end) return;
    const NodeId node = nodes_[random.below(nodes_.size())];
    const NodeId peer = nodes_[random.below(nodes_.size())];
    if (random.chance(of_nodes)) {
      const bool power = random.chance(0.5);
      crash_in_storm(node, power ? sim::CrashKind::power : sim::CrashKind::process,
                     random.below(1'000'000));
    } else if (node != peer) {
      const Duration length = milliseconds(random.between(1, link_down_ms_max));
      decided_now(fault,
                  {.kind = FaultKind::one_way, .node = node, .peer = peer, .length = length});
      block_link(node, peer, true);
      unless_healed(length, [this, node, peer] { block_link(node, peer, false); });
    }
    storm_on(fault, random, end);
  });
}

}  // namespace coterie::trial
