// Starts and ends the faults of a plan. See fault_injector.h; what each kind does is in
// fault_injector_kinds.cc.
#include "coterie/tools/trial/fault_injector.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/state_format.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/member_operator.h"

namespace coterie::trial {

FaultInjector::FaultInjector(sim::Simulation& simulation, const Plan& plan,
                             const sim::LinkOptions& links)
    : simulation_(simulation), plan_(plan), links_(links), nodes_(simulation.nodes()) {
  for (NodeId from : nodes_) {
    for (NodeId to : nodes_) {
      if (from != to) pairs_.emplace_back(from, to);
    }
  }
}

void FaultInjector::start() {
  start_ = simulation_.now();
  for (const PlannedFault& fault : plan_.faults) {
    by_kind_[fault.kind].planned += 1;
    unless_healed(fault.at, [this, &fault] { inject(fault); });
  }
}

void FaultInjector::on_step(const ProtocolStep& step) {
  for (auto& [planned, strikes] : strikes_) {
    for (const PlannedFault& single : strikes.after(step, simulation_.now())) {
      simulation_.after(single.at, [this, of = planned, single] {
        if (generation_ != 0) return;
        by_kind_[single.kind].planned += 1;
        if (inject(single)) decided_now(*of, single);
      });
    }
  }
}

bool FaultInjector::inject(const PlannedFault& fault) {
  const bool network = fault.kind >= FaultKind::partition && fault.kind <= FaultKind::fragile;
  const bool single = fault.kind >= FaultKind::lose_frame;
  const bool disk = fault.kind >= FaultKind::wipe && fault.kind <= FaultKind::stall;
  const bool injected = network  ? inject_network(fault)
                        : single ? inject_link(fault)
                        : disk   ? inject_disk(fault)
                                 : inject_node(fault);
  if (!injected) return false;
  ++injected_;
  by_kind_[fault.kind].injected += 1;
  Instant& until = until_[fault.kind];
  until = std::max(until, simulation_.now() + fault.length + milliseconds(100));
  return true;
}

uint64_t FaultInjector::under_way() const {
  uint64_t kinds = 0;
  for (const auto& [kind, until] : until_) {
    if (simulation_.now() < until) kinds |= uint64_t{1} << static_cast<unsigned>(kind);
  }
  return kinds;
}

void FaultInjector::unless_healed(Duration delay, std::function<void()> action) {
  simulation_.after(delay, [this, generation = generation_, action = std::move(action)] {
    if (generation == generation_) action();
  });
}

void FaultInjector::undo_later(const PlannedFault& fault, std::function<void()> undo) {
  unless_healed(fault.length, std::move(undo));
}

void FaultInjector::start_later(NodeId node, Duration delay) {
  unless_healed(delay, [this, node] {
    if (!simulation_.running(node)) simulation_.start(node);
  });
}

bool FaultInjector::in_side(NodeId node, uint32_t side) {
  return (side >> (node.value - 1) & 1) != 0;
}

bool FaultInjector::whole(NodeId node) const {
  const raft::Raft* raft = raft_of(simulation_, node);
  if (raft == nullptr) return false;
  if (members_ != nullptr ? !members_->has_its_place(node) : !is_full_member(*raft, nodes_.size()))
    return false;
  // A loss of power could still undo a promotion.
  if (raft->membership_index() > raft->durable_index()) return false;
  const sim::SimDisk& disk = simulation_.disk(node);
  if (!damaged_.contains(node) || !disk.exists(store::state_file)) return true;
  // Until its disk knows that it is healed, a crash makes it damaged again.
  const auto scan = store::scan_state(disk.content(store::state_file), raft->replica());
  return scan && scan->state && !scan->state->hard_state.damaged;
}

bool FaultInjector::all_are_whole() const {
  const auto is_whole = [&](NodeId node) { return whole(node); };
  if (!astray_.empty() || (groups_ != nullptr && !groups_->are_whole())) return false;
  if (members_ == nullptr) return std::ranges::all_of(nodes_, is_whole);
  return members_->settled() && std::ranges::all_of(members_->members(), is_whole);
}

bool FaultInjector::may_lose_data(NodeId node) const {
  const size_t voters = members_ == nullptr ? nodes_.size() : members_->voters().size();
  return voters >= 3 && whole(node) && all_are_whole();
}

// A write has gone astray, and the node has noticed when it needed the entry again. Or it has lost a
// stored value: TieredNodes judges whether it may.
bool FaultInjector::stopped_for_lost_entry(NodeId node) const {
  if (!astray_.contains(node) && !plan_.tiering) return false;
  const auto reason = simulation_.stop_reason(node);
  const auto says = [&](std::string_view words) {
    return reason && reason->find(words) != std::string::npos;
  };
  return (astray_.contains(node) && says("cannot be read back")) ||
         says("asks its peers for the value") || says("no peer has the values");
}

void FaultInjector::look() {
  for (const NodeId node : nodes_) {
    if (!stopped_for_lost_entry(node)) continue;
    simulation_.after(milliseconds(1), [this, node] {
      if (stopped_for_lost_entry(node)) simulation_.start(node);
    });
  }
  look_in_storm();
  look_at_lagging();
  look_at_hanging_log();
  std::erase_if(left_damaged_, [&](NodeId node) { return whole(node); });
  if (been_whole_ && damaged_.empty()) return;
  // One that was damaged is whole again when it is a member like the others and votes.
  if (!all_are_whole()) return;
  for (NodeId node : std::exchange(damaged_, {})) {
    if (!whole(node)) left_damaged_.insert(node);
  }
  been_whole_ = true;
}

bool FaultInjector::is_stopping(NodeId node) const {
  const auto asked = stopping_.find(node);
  return asked != stopping_.end() && asked->second == simulation_.node(node).incarnation();
}

bool FaultInjector::may_stop(NodeId node) const {
  const auto faults = may_stop_.find(node);
  return faults != may_stop_.end() && faults->second > 0;
}

std::optional<std::string> FaultInjector::unexplained_stop() const {
  for (NodeId node : nodes_) {
    const auto reason = simulation_.stop_reason(node);
    // Who is joining cannot do so on a full disk, and says so.
    const bool joining = (!been_whole_ || damaged_.contains(node) || members_ != nullptr) &&
                         !(reason && reason->starts_with("group "));  // a data group waits instead
    if (stopped_for_lost_entry(node)) continue;
    if (reason && members_ != nullptr && members_->explains_stop(node)) continue;
    if (reason && !may_stop(node) && !(joining && full_.contains(node)))
      return fmt::format("node {} stopped: {}", node, *reason);
  }
  return {};
}

std::set<NodeId> FaultInjector::heal_majority(bool may_freeze) {
  ++generation_;
  storm_until_ = {};
  std::set<NodeId> chosen(nodes_.begin(), nodes_.end());
  const std::vector<NodeId> voters = members_ == nullptr ? nodes_ : members_->voters();
  const size_t majority = voters.size() / 2 + 1;
  // Without one that is damaged: its data are being repaired from the others, who must be there.
  std::vector<NodeId> order;
  for (NodeId node : voters) {
    if (!damaged_.contains(node) && !astray_.contains(node)) order.push_back(node);
  }
  if (plan_.freeze && may_freeze && order.size() >= majority && majority < voters.size()) {
    Random random(mix_seed(plan_.seed, 79));
    for (size_t i = order.size() - 1; i > 0; --i) std::swap(order[i], order[random.below(i + 1)]);
    chosen = std::set<NodeId>(order.begin(), order.begin() + static_cast<ptrdiff_t>(majority));
  }
  heal(chosen);
  for (const auto& [inside, outside] : pairs_) {
    if (!chosen.contains(inside) || chosen.contains(outside)) continue;
    simulation_.block(inside, outside);
    simulation_.block(outside, inside);
  }
  return chosen;
}

void FaultInjector::heal_all() {
  ++generation_;
  storm_until_ = {};
  heal(std::set<NodeId>(nodes_.begin(), nodes_.end()));
}

void FaultInjector::heal(const std::set<NodeId>& nodes) {
  lasting_faults_.clear();
  blocked_.clear();
  lagging_.reset();
  hanging_log_.reset();
  for (const auto& [from, to] : pairs_) {
    if (!nodes.contains(from) || !nodes.contains(to)) continue;
    simulation_.link(from, to).set_options(links_);
    simulation_.link(from, to).forget_fates();
    simulation_.unblock(from, to);
  }
  for (NodeId node : nodes) {
    // It would stop by itself, and nobody would be there to start it.
    if (will_hear_of_failed_sync(node))
      simulation_.crash(node, {.kind = sim::CrashKind::process, .seed = plan_.seed + node.value});
    failing_sync_.erase(node);
    simulation_.disk(node).set_capacity(sim::DiskOptions().capacity_bytes);
    simulation_.disk(node).fail_next(sim::DiskOperation::read, Fault::io, 0);
    simulation_.disk(node).fail_next(sim::DiskOperation::sync, Fault::io, 0);
    simulation_.disk(node).fail_next(sim::DiskOperation::write, Fault::io, 0);
    simulation_.resume_disk(node);
    simulation_.set_slowness(node, 1);
    simulation_.set_drift(node, 0);
    if (simulation_.running(node)) {
      simulation_.unpause(node);
    } else {
      simulation_.start(node);
    }
    may_stop_.erase(node);
    full_.erase(node);
  }
}

}  // namespace coterie::trial
