// Partitions that last until the others have gone on without a node, which must then give up what
// it has. A partition of any length at any time hardly ever ends in the moment that matters.
//
// - depose cuts off the leader. Its disk hangs, beyond its return if the plan says so: a new
//   leader's entries meet its own while these are still being written. Or its connections break:
//   the others have a new leader while it still takes itself for one, and is asked.
// - lag cuts off a node until the others' logs do not reach back to its own: it needs a snapshot,
//   and what its clients wait for has been decided meanwhile. If it led, it has entries that are
//   nobody else's, and they are still being written when the snapshot takes their place.
#include "coterie/base/coverage_mark.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/fault_injector.h"

namespace coterie::trial {

namespace {
constexpr uint32_t writer = 902;  // the number of the client that writes in vain
constexpr int writes_in_vain = 300;
constexpr Duration between_writes = milliseconds(1);

uint32_t side_of(NodeId node) { return uint32_t{1} << (node.value - 1); }
}  // namespace

bool FaultInjector::depose(const PlannedFault& fault) {
  const auto leading = leader_for(fault);
  if (!leading || nodes_.size() < 3) return false;
  COTERIE_COVERAGE_MARK("simulated leader cut off");
  const uint32_t side = side_of(*leading);
  decided_now(fault, {.kind = FaultKind::partition, .side = side, .length = fault.length});
  block_side(side, true);
  undo_later(fault, [this, side] { block_side(side, false); });
  if (fault.amount < 0) break_connections(fault, *leading);
  if (fault.amount <= 0) return true;
  stall(fault, *leading, fault.length + milliseconds(fault.amount));
  return true;
}

// What waits on them to be sent is lost.
void FaultInjector::break_connections(const PlannedFault& fault, NodeId node) {
  for (const auto& [from, to] : pairs_) {
    if (from != node && to != node) continue;
    decided_now(fault, {.kind = FaultKind::cut_off, .node = from, .peer = to});
    simulation_.link(from, to).break_now();
  }
}

bool FaultInjector::lag(const PlannedFault& fault) {
  const auto leading = leader();
  if (!leading || nodes_.size() < 3 || lagging_ || hanging_log_) return false;
  const bool led = fault.amount == 1;
  const NodeId follower =
      fault.node == *leading ? NodeId(1 + fault.node.value % nodes_.size()) : fault.node;
  lagging_ = Lagging{&fault, led ? *leading : follower, simulation_.now(), led};
  block_side(side_of(lagging_->node), true);
  if (led) {
    break_connections(fault, *leading);
    hang_log(fault, *leading);
    write_in_vain(fault, *leading);
  }
  undo_later(fault, [this, begun = simulation_.now()] {
    if (lagging_ && lagging_->since == begun) end_lag();
  });
  return true;
}

// Whether the leader has nothing else for who is kept away.
bool FaultInjector::needs_snapshot(const raft::Raft& leader) const {
  const raft::Raft& behind = *raft_of(simulation_, lagging_->node);
  if (!lagging_->led) return leader.first_stored() > behind.last_index().next();
  // Its log may be longer than that of the others, and differ.
  const auto peer = leader.progress().find(lagging_->node);
  return peer != leader.progress().end() && peer->second.snapshotting;
}

void FaultInjector::look_at_lagging() {
  if (!lagging_ || raft_of(simulation_, lagging_->node) == nullptr) return;
  const auto leading = leader();
  if (!leading || *leading == lagging_->node) return;
  if (!needs_snapshot(*raft_of(simulation_, *leading))) return;
  COTERIE_COVERAGE_MARK("simulated node cut off until it needs a snapshot");
  end_lag();
}

void FaultInjector::end_lag() {
  const uint32_t side = side_of(lagging_->node);
  decided(*lagging_->fault, {.at = lagging_->since - start_,
                             .kind = FaultKind::partition,
                             .side = side,
                             .length = simulation_.now() - lagging_->since});
  block_side(side, false);
  lagging_.reset();
}

// The usual clients wait for their answers: they would leave the log of a leader that is cut off
// shorter than that of the others soon is. Nobody reads what this one writes.
void FaultInjector::write_in_vain(const PlannedFault& fault, NodeId node) {
  const auto client =
      std::make_shared<SimClient>(simulation_, writer, std::vector{node}, fault.seed);
  writers_.push_back(client);
  const workload::Step write{.words = {"SET", "written-in-vain", "x"}, .patience = seconds(1)};
  for (int i = 0; i < writes_in_vain; ++i)
    simulation_.after(between_writes * i, [client, write] { client->command(write, [](auto) {}); });
}

void FaultInjector::hang_log(const PlannedFault& fault, NodeId node) {
  hanging_log_ = HangingLog{&fault, node, simulation_.now(), raft_of(simulation_, node)->commit()};
  simulation_.disk(node).stall(log_files);
  // It returns first.
  unless_healed(fault.length + seconds(1), [this, begun = simulation_.now()] {
    if (hanging_log_ && hanging_log_->since == begun) end_hanging_log();
  });
}

void FaultInjector::look_at_hanging_log() {
  if (!hanging_log_ || lagging_) return;
  const raft::Raft* machine = raft_of(simulation_, hanging_log_->node);
  // One beyond what it had committed is another's.
  if (machine != nullptr && machine->snapshot().index <= hanging_log_->committed) return;
  if (machine != nullptr) COTERIE_COVERAGE_MARK("simulated writes in flight behind a snapshot");
  end_hanging_log();
}

void FaultInjector::end_hanging_log() {
  decided(*hanging_log_->fault, {.at = hanging_log_->since - start_,
                                 .kind = FaultKind::stall,
                                 .node = hanging_log_->node,
                                 .length = simulation_.now() - hanging_log_->since,
                                 .amount = 1});
  simulation_.resume_disk(hanging_log_->node);
  hanging_log_.reset();
}

}  // namespace coterie::trial
