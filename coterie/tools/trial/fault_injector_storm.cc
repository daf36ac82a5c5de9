// The fault `storm` disturbs an election: the leader crashes, and while the others elect a new one,
// voters crash and restart at once, disks are slow, and links fail one way. What a node promised
// before a crash must hold after it. Faults that strike at times of their own hardly ever meet the
// few milliseconds in which that matters.
#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/testing/inspect.h"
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
    if (!simulation_.running(node)) continue;
    const auto* served = static_cast<const ServedNode*>(simulation_.process(node));
    const node::Replica* replica =
        served->node() == nullptr ? nullptr : node::inspect(served->node());
    if (replica == nullptr || replica->raft().role() != raft::Role::leader) continue;
    newest = std::max(newest, std::optional(std::pair(replica->raft().term(), node)));
  }
  return newest ? std::optional(newest->second) : std::nullopt;
}

std::optional<NodeId> FaultInjector::leader_for(const PlannedFault& fault) const {
  return groups_ == nullptr ? leader() : groups_->some_leader(fault.seed);
}

void FaultInjector::decided_in_storm(FaultKind kind, NodeId node, Duration length, int64_t amount,
                                     uint64_t seed) {
  PlannedFault single;
  single.kind = kind;
  single.node = node;
  single.length = length;
  single.amount = amount;
  single.seed = seed;
  decided_now(*storm_, single);
}

bool FaultInjector::crash_in_storm(NodeId node, sim::CrashKind kind, uint64_t seed) {
  constexpr Duration down = milliseconds(1);
  if (!crash(node, kind, seed, down)) return false;
  decided_in_storm(kind == sim::CrashKind::power ? FaultKind::crash : FaultKind::kill, node, down,
                   0, seed);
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
    if (slow) decided_in_storm(FaultKind::slow, node, fault.length, slowness, 0);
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
    if (!simulation_.running(node)) continue;
    const auto* served = static_cast<const ServedNode*>(simulation_.process(node));
    const node::Replica* replica =
        served->node() == nullptr ? nullptr : node::inspect(served->node());
    if (replica == nullptr) continue;
    const raft::Raft& raft = replica->raft();
    Promised& promised = promised_[node];
    const Promised before =
        std::exchange(promised, {raft.incarnation(), raft.hard_state().vote,
                                 raft.role() == raft::Role::candidate, raft.log_truncations()});
    if (before.incarnation != promised.incarnation) continue;
    const bool voted = promised.vote && promised.vote != before.vote && !promised.stands;
    const bool cut = promised.truncations != before.truncations;
    const bool stands = promised.stands && !before.stands;
    if ((cut || stands) && storm_random_.chance(of_promises))
      stall_in_storm(node, milliseconds(storm_random_.between(1, stall_ms_max)));
    if ((!voted && !cut) || !storm_random_.chance(of_promises)) continue;
    const uint64_t seed = storm_random_.below(1'000'000);
    simulation_.after(microseconds(storm_random_.between(0, death_us_max)),
                      [this, generation = generation_, node, seed] {
                        if (generation == generation_)
                          crash_in_storm(node, sim::CrashKind::power, seed);
                      });
  }
}

void FaultInjector::stall_in_storm(NodeId node, Duration length) {
  simulation_.stall_disk(node);
  decided_in_storm(FaultKind::stall, node, length, 0, 0);
  simulation_.after(length, [this, generation = generation_, node] {
    if (generation == generation_) simulation_.resume_disk(node);
  });
}

void FaultInjector::storm_on(const PlannedFault& fault, Random random, Instant end) {
  const Duration pause = milliseconds(random.between(1, std::max<int64_t>(2 * fault.amount, 1)));
  simulation_.after(pause, [this, generation = generation_, &fault, random, end]() mutable {
    if (generation != generation_ || simulation_.now() >= end) return;
    const NodeId node = nodes_[random.below(nodes_.size())];
    const NodeId peer = nodes_[random.below(nodes_.size())];
    if (random.chance(of_nodes)) {
      const bool power = random.chance(0.5);
      crash_in_storm(node, power ? sim::CrashKind::power : sim::CrashKind::process,
                     random.below(1'000'000));
    } else if (node != peer) {
      const Duration length = milliseconds(random.between(1, link_down_ms_max));
      PlannedFault single;
      single.kind = FaultKind::one_way;
      single.node = node;
      single.peer = peer;
      single.length = length;
      decided_now(fault, single);
      block_link(node, peer, true);
      simulation_.after(length, [this, generation, node, peer] {
        if (generation == generation_) block_link(node, peer, false);
      });
    }
    storm_on(fault, random, end);
  });
}

}  // namespace coterie::trial
