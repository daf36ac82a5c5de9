// See copy_starts.h.
#include "coterie/tools/trial/cluster/copy_starts.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/log/recovery.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/containers/reclaim.h"

namespace coterie::trial {

namespace {

// Without what ties them to the running node.
node::NodeOptions options_for_copy(node::NodeOptions options) {
  options.allocator = nullptr;
  options.replica.after_apply = nullptr;
  return options;
}

}  // namespace

CopyStarts::CopyStarts(sim::Simulation& simulation, const Plan& plan, const WatchedGroups& watched,
                       std::function<bool(NodeId)> is_damaged)
    : simulation_(simulation),
      watched_(watched),
      is_damaged_(std::move(is_damaged)),
      random_(mix_seed(plan.seed, 4'810)),
      picker_(random_.next(), milliseconds(plan.shards > 0 ? 2'000 : 400), 1, simulation.now()),
      left_(plan.copy_starts ? 150 : 0),
      follows_increments_(plan.tiny_blocks && !plan.tiering) {}

bool CopyStarts::has_new_increment(NodeId node) {
  const node::Replica* replica = follows_increments_ ? replica_at(simulation_, node, {}) : nullptr;
  if (replica == nullptr) return false;
  const Index newest = replica->raft().snapshot().index;
  // A mistake lasts through the increments that follow, so a sample is enough.
  return std::exchange(snapshots_[node], newest) != newest && random_.chance(0.3);
}

void CopyStarts::on_step(const ProtocolStep& step) {
  if (left_ > 0 && step.source == ProtocolStep::Source::disk && is_damaged_(step.actor))
    once_damaged_.insert(step.actor);
  if (left_ == 0 || step.source != ProtocolStep::Source::disk ||
      !(picker_.picks(step, simulation_.now()) || has_new_increment(step.actor)))
    return;
  --left_;
  simulation_.after({}, [this, node = step.actor] {
    if (broken_ || served_at(simulation_, node) == nullptr || is_damaged_(node)) return;
    const sim::SimDisk& disk = simulation_.disk(node);
    if (once_damaged_.contains(node) && disk.exists(store::state_file) &&
        !disk.all_synced(store::state_file))
      return;  // it may not be healed durably yet
    if (const Reason reason = start_copy_of(node))
      broken_ = fmt::format("if node {} lost power now, {}", node, *reason);
    once_damaged_.erase(node);
    state::reclaim_all();
  });
}

auto CopyStarts::start_copy_of(NodeId node) -> Reason {
  const ServedNode& running = *served_at(simulation_, node);
  sim::Simulation apart(simulation_.options());
  apart.place_node(node, [&](world::World& world) {
    return std::make_unique<ServedNode>(world, options_for_copy(running.node()->options()));
  });
  sim::SimDisk& disk = apart.disk(node);
  disk.copy_files(simulation_.disk(node));
  disk.crash(random_, {.none_weight = 0.4, .prefix_weight = 0.1});
  const bool was_damaged = random_.chance(0.15) && damage_a_snapshot(disk);
  apart.start(node);
  const ServedNode* copy = served_at(apart, node);
  if (copy == nullptr) {
    if (was_damaged || running.node()->removed()) return {};
    return "it would not start: " + apart.stop_reason(node).value_or("");
  }
  for (const GroupId group : copy->groups()) {
    if (running.group(group) == nullptr) continue;
    if (const Reason reason =
            compare(group, *copy->group(group), *running.group(group), was_damaged))
      return fmt::format("{}its replica of group {} would {}",
                         was_damaged ? "and a bit of a snapshot flipped, " : "", group, *reason);
  }
  return {};
}

bool CopyStarts::damage_a_snapshot(sim::SimDisk& disk) {
  std::vector<std::string> names = disk.names();
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".snap"); });
  if (names.empty()) return false;
  const std::string& name = names[random_.below(names.size())];
  const uint64_t size = disk.content(name).size();
  if (size == 0) return false;
  const uint64_t bit = random_.below(8 * size);
  disk.flip_bit(name, bit / 8, static_cast<unsigned>(bit % 8));
  return true;
}

auto CopyStarts::compare(GroupId group, const node::Group& copy, const node::Group& running,
                         bool was_damaged) const -> Reason {
  const raft::Raft &found = node::inspect(copy)->raft(), &known = node::inspect(running)->raft();
  const WatchedGroups::Checks* checks = watched_.find(group, running.cluster());
  if (found.replica() != known.replica() || checks == nullptr) return {};
  const state::State& state = node::inspect(copy)->state();
  if (!found.is_witness() && state.applied() && !checks->oracle.leads_to(state))
    return fmt::format("load a wrong state at index {}", state.applied());
  if (was_damaged) return {};
  if (found.hard_state().damaged) return "take its log for damaged";
  if (node::inspect(copy)->tiering_status().damaged_values > 0) return "lack stored values";
  const Index last = std::min(known.durable_index(), known.commit());
  if (last > found.snapshot().index &&
      found.term_at(last) != checks->invariants.committed_term(last))
    return fmt::format("lack entry {}", last);
  return {};
}

}  // namespace coterie::trial
