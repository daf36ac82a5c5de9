// See tiered_nodes.h.
#include "coterie/tools/trial/cluster/tiered_nodes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/plan/plan_witness.h"

namespace coterie::trial {

namespace {

std::vector<const node::Replica*> replicas_on(sim::Simulation& simulation, NodeId node) {
  std::vector<const node::Replica*> replicas;
  const ServedNode* served = served_at(simulation, node);
  if (served == nullptr) return replicas;
  for (const GroupId group : served->groups())
    replicas.push_back(node::inspect(served->group(group)));
  return replicas;
}

bool decides_on_tiering(const raft::Member& member) {
  return (member.voter || member.standby) && !member.witness;
}

// As a backup would.
bool survives_copying(const state::State& state) {
  state::SnapshotSource source(state);
  state::SnapshotLoader loader;
  while (const auto piece = source.next(1u << 16)) {
    if (!loader.feed(piece->view())) return false;
  }
  const Result<state::State> copy = loader.finish();
  return copy && copy->digest() == state.digest() && copy->memory_bytes() == state.memory_bytes() &&
         copy->data().keyspace.footprint().storable == state.data().keyspace.footprint().storable;
}

}  // namespace

node::NodeOptions TieredNodes::prepare(node::NodeOptions options, world::World& world) {
  if (plan_.tiny_blocks && !plan_.tiering)
    options.replica.increments = {0, 2 + random_.below(30), 0, 40u << plan_.seed % 3, 0};
  if (!plan_.tiering) return options;
  node::TieringOptions& tiering = options.replica.tiering;
  tiering.on = random_.chance(0.9);
  tiering.cache_bytes = random_.chance(0.6) ? 0 : uint64_t{1} << random_.between(8, 20);
  tiering.burst_bytes = random_.chance(0.5) ? 0 : 1u << 20;
  tiering.file_bytes = 1u << random_.between(10, 17);
  tiering.first_scrub = tiering.scrub_pause = milliseconds(random_.between(100, 2'000));
  tiering.repair_patience = seconds(1);
  if (plan_.tiny_blocks) tiering.block_bytes = 200u << plan_.seed % 3;
  options.replica.increments = {.data_bytes_least = 0,
                                .files_max = 2 + random_.below(30),
                                .current_percent_least = random_.chance(0.8) ? 0u : 10u,
                                .saved_words_least = 0};
  tiering.on_write = [this](const state::ValueName& name, std::string_view content) {
    written_.try_emplace(name, Payload::copy_of(content));
  };
  tiering.halt = [this, &world, id = options.node](const state::ValueName& name,
                                                   const std::string& reason) {
    ++halts_;
    const std::string why =
        may_lack_values(id) ? reason : "it lacks a value, and nothing has damaged its files";
    // Only after this turn, so that the checks see what the node has committed and answered in it.
    simulation_.after({}, [&world, &node = simulation_.node(id), why,
                           incarnation = simulation_.node(id).incarnation()] {
      if (node.running() && node.incarnation() == incarnation) world.stop(why);
    });
    return written_.at(name);
  };
  starts_[options.node] = {tiering};
  if (tiering.on) had_flag_.insert(options.node);
  return options;
}

void TieredNodes::start() {
  if (!plan_.value_damage) return;
  for (int64_t left = random_.between(1, 12); left > 0; --left)
    simulation_.after(milliseconds(random_.between(0, plan_.duration.ms())), [this] { damage(); });
}

// Beside a witness, a node has the only copy of its newest values until the other one has applied as much.
bool TieredNodes::has_only_copies(NodeId node) const {
  const GroupReplicas groups(simulation_);
  return plan_.witness && std::ranges::any_of(groups.held_by(node), [&](GroupId group) {
           const node::Replica* own = groups.replica(node, group);
           return own == nullptr ||
                  std::ranges::none_of(
                      without_witness(plan_, simulation_.nodes()), [&](NodeId other) {
                        const node::Replica* peer =
                            other != node ? groups.replica(other, group) : nullptr;
                        return peer != nullptr && peer->state().applied() >= own->state().applied();
                      });
         });
}

void TieredNodes::damage() {
  if (has_only_copies(damaged_node(plan_))) return;
  sim::SimDisk& disk = simulation_.disk(damaged_node(plan_));
  std::vector<std::string> names = disk.names();
  std::erase_if(names, [&](const std::string& name) {
    return !name.ends_with(".values") || disk.content(name).empty();
  });
  if (names.empty() || is_at_rest_) return;
  has_damaged_ = true;
  const std::string& name = names[random_.below(names.size())];
  const uint64_t size = disk.content(name).size();
  if (random_.chance(0.3)) return disk.mark_unreadable(name, random_.below(size), 1);
  for (int64_t left = random_.between(1, 30); left > 0; --left)
    disk.flip_bit(name, random_.below(size), static_cast<unsigned>(random_.below(8)));
}

bool TieredNodes::may_lack_values(NodeId node) const {
  // Without its newest snapshot, a node may fall back on one whose values it has freed.
  return (has_damaged_ && node == damaged_node(plan_)) ||
         std::ranges::any_of(plan_.faults, [&](const PlannedFault& fault) {
           return fault.node == node &&
                  (fault.kind == FaultKind::fail_read || fault.kind == FaultKind::rot_snapshot);
         });
}

// A leader may still believe what it has heard from a node before its restart.
void TieredNodes::note_voters(const raft::Membership& membership) {
  const auto has_agreed = [&](const raft::Member& member) {
    return !decides_on_tiering(member) || had_flag_.contains(member.node);
  };
  may_have_begun_ = may_have_begun_ || (membership.voters() > 0 &&
                                        std::ranges::all_of(membership.members, has_agreed));
}

TieredNodes::Reason TieredNodes::look() {
  if (!plan_.tiering) return {};
  for (const NodeId node : simulation_.touched()) {
    for (const node::Replica* replica : replicas_on(simulation_, node)) {
      note_voters(replica->raft().membership());
      if (replica->tiering_status().damaged_values > 0 && !may_lack_values(node))
        return fmt::format("node {} lacks stored values, and nothing has damaged its files", node);
      const Index applied = replica->state().applied();
      if (!plan_.tiny_blocks ||
          std::exchange(looked_at_[replica->raft().replica()], applied) == applied)
        continue;
      if (const Reason reason = blocks_.look(replica->state().data()))
        return fmt::format("at node {}, {}", node, *reason);
    }
  }
  return {};
}

TieredNodes::Reason TieredNodes::unsettled(NodeId node, const node::Replica& replica) {
  const node::TieringStatus status = replica.tiering_status();
  Start& start = starts_.at(node);
  const auto lacks_it = [&](const raft::Member& member) {
    return decides_on_tiering(member) && !starts_[member.node].options.on;
  };
  const bool all_have_it = std::ranges::none_of(replica.raft().membership().members, lacks_it);
  // Once it is in force, it lasts while a node has the flag or needs it.
  const bool may_last =
      may_have_begun_ && replica.state().has(Feature::baseline) &&
      (planned_ceiling(plan_, node) > 0 ||
       std::ranges::any_of(starts_, [](const auto& one) { return one.second.options.on; }));
  if (status.in_force ? !all_have_it && !may_last : all_have_it)
    return "has the wrong opinion of whether the cluster has tiering";
  if (status.damaged_values > 0) return "does not get its damaged values repaired";
  if (replica.state().keys_dropped()) return "is still loading a snapshot";
  if (status.cache_bytes > start.options.cache_bytes)
    return "keeps more values in memory than its cache allows";
  const uint64_t slack = start.options.file_bytes + 512 * status.stored_values;
  if (status.file_bytes > 3 * status.stored_bytes + slack) return "does not free its value files";
  if (!status.on && !status.in_force && status.stored_values > 0 && plan_.feeds == 0 &&
      plan_.shards == 0)
    return "keeps stored values although tiering is off";
  if (!has_damaged_ || node != damaged_node(plan_) || status.stored_values == 0) return {};
  start.scrubs_at_rest = start.scrubs_at_rest.value_or(status.scrub_passes);
  if (status.scrub_passes < *start.scrubs_at_rest + 2) return "does not scrub its value files";
  return {};
}

TieredNodes::Reason TieredNodes::unsettled(const std::vector<NodeId>& members) {
  is_at_rest_ = true;
  for (const NodeId node : plan_.tiering ? members : std::vector<NodeId>()) {
    if (replicas_on(simulation_, node).empty()) return fmt::format("node {} has no replica", node);
    for (const node::Replica* replica : replicas_on(simulation_, node)) {
      if (const Reason reason = unsettled(node, *replica))
        return fmt::format("node {} {}", node, *reason);
    }
  }
  return {};
}

TieredNodes::Reason TieredNodes::check(const std::vector<NodeId>& members) {
  const uint64_t halts_before = halts_;
  for (const NodeId node : plan_.tiering ? members : std::vector<NodeId>()) {
    for (const node::Replica* replica : replicas_on(simulation_, node)) {
      if (replica->state().keys_dropped()) continue;
      if (!survives_copying(replica->state()) || halts_ > halts_before)
        return fmt::format("the stored values of node {} are not what its keys say", node);
      if (const Reason reason = miscounted_memory(replica->state())) return reason;
    }
  }
  return {};
}

}  // namespace coterie::trial
