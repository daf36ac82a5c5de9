// See restored_groups.h.
#include "coterie/operate/backup/restored_groups.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/new_cluster.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::backup {

namespace {

state::StateData group_without_keys(const state::GroupRecord& record,
                                    const state::StateData& control) {
  state::StateData data;
  data.applied = Index(1);
  data.applied_term = Term(1);
  data.now_ms = control.now_ms;
  data.feature_level = control.feature_level;
  data.creations.begin(data.revision);
  data.settings = control.settings;
  data.shard = std::make_shared<state::ShardState>();
  data.keyspace.set_prefix_rules(control.keyspace.prefix_rules());
  data.once = control.once;
  data.fences = control.fences;
  data.shard->keeps_names = control.shard->keeps_names;
  data.shard->group = record.id;
  data.shard->owned = state::slot_set_of(record.slots);
  state::install_feed_rules(data, state::encode_feed_rules(control, control.shard->feeds_version));
  return data;
}

}  // namespace

RestoredGroups::RestoredGroups(std::set<NodeId> nodes, NodeId node, WallTime now, Write write)
    : nodes_(std::move(nodes)), node_(node), now_(now), write_(std::move(write)) {}

const state::ShardMap& RestoredGroups::map() const { return *state::shard_map(control_->data()); }

Result<void> RestoredGroups::begin(const PartHeader& snapshot) {
  snapshot_ = snapshot;
  now_ = std::max(now_, WallTime{snapshot.until_ms});
  return {};
}

bool RestoredGroups::wants(GroupId group) const {
  if (group == state::control_group) return true;
  const state::GroupRecord* record = control_ ? map().find(group) : nullptr;
  return record != nullptr && record->nodes.front() == node_ && !is_absent(*record);
}

bool RestoredGroups::is_absent(const state::GroupRecord& record) const {
  return record.id != state::control_group &&
         (record.slots.empty() || std::ranges::count(snapshot_.left_out, record.id) > 0);
}

Result<void> RestoredGroups::take(GroupId group, state::State state) {
  if (group == state::control_group) return take_control(state);
  const state::GroupRecord& record = *map().find(group);
  if (state.data().shard->owned != state::slot_set_of(record.slots)) {
    return fail(Fault::invalid,
                "its slots are not those of the shard map: restore without --nodes");
  }
  return write_group(record, state.data());
}

// The old placement obeyed the zone rules, so it stays if the nodes are the same.
void RestoredGroups::place_groups(state::ShardMap& map) const {
  const auto groups = std::span(map.groups).subspan(1);
  std::set<NodeId> old;
  for (const state::GroupRecord& record : groups)
    old.insert(record.nodes.begin(), record.nodes.end());
  std::map<NodeId, uint64_t> replicas, led;
  for (state::GroupRecord& record : groups) {
    if (old != nodes_ || record.nodes.empty()) {
      record.nodes.assign(nodes_.begin(), nodes_.end());
      std::ranges::stable_sort(record.nodes, {}, [&](NodeId one) { return replicas[one]; });
      record.nodes.resize(std::clamp<size_t>(record.copies, 1, nodes_.size()));
      std::ranges::stable_sort(record.nodes, {}, [&](NodeId one) { return led[one]; });
      for (const NodeId one : record.nodes) ++replicas[one];
      ++led[record.nodes.front()];
    }
    record.founders = record.members = {record.nodes.front()};
    record.witness = {};
  }
  map.vacated.clear();
}

Result<void> RestoredGroups::take_control(const state::State& restored) {
  state::StateData data = restored.data();
  if (data.shard == nullptr)
    return fail(Fault::invalid,
                "the cluster was not sharded at that moment: restore without --nodes");
  state::ShardMap placed = *data.shard->map;
  place_groups(placed);
  const std::string name = fmt::format("{} {} {} {}", snapshot_.cluster.text(), snapshot_.chain,
                                       data.applied, fmt::join(nodes_, ","));
  for (state::GroupRecord& record : std::span(placed.groups).subspan(1)) {
    record.identity.high = hash_of(name, 2 * record.id.value);
    record.identity.low = hash_of(name, 2 * record.id.value + 1);
  }
  lacks_feed_entries_ = lacks_an_outbox(placed, snapshot_);
  state::shard_for_write(data).map = std::make_shared<const state::ShardMap>(std::move(placed));
  COTERIE_TRY(own, renewed(std::move(data)));
  control_ = std::move(own);
  for (const state::GroupRecord& record : map().groups) {
    if (is_absent(record) && record.nodes.front() == node_)
      COTERIE_CHECK(write_group(record, group_without_keys(record, control_->data())));
  }
  return {};
}

// At a point, every transaction has been applied in all of its groups or in none.
Result<state::State> RestoredGroups::renewed(state::StateData data) const {
  state::ShardState& shard = state::shard_for_write(data);
  shard.locks = {};
  shard.imports = nullptr;
  shard.view_shares.clear();
  shard.reservations.clear();
  shard.messages_heard = shard.messages_followed = {};
  if (data.budget != nullptr) data.budget = std::make_shared<state::GroupBudget>();
  if (lacks_feed_entries_) {
    shard.outboxes.clear();
    overtake_feed_readers(data);
  }
  state::begin_feed_epochs(data);
  return for_new_cluster(state::State(std::move(data)), now_);
}

// No lock holds the catalog back, so the group may have a newer one than the control group. It gets the
// restored one with its first request.
Result<void> RestoredGroups::write_group(const state::GroupRecord& record, state::StateData data) {
  const state::StateData& control = control_->data();
  data.users = control.users;
  state::shard_for_write(data).catalog_version = 0;
  int64_t& lead_ms = data.settings.time_resets.revision_lead_ms;
  lead_ms = std::max(lead_ms, control.settings.time_resets.revision_lead_ms);
  COTERIE_TRY(state, renewed(std::move(data)));
  return write_(record, state);
}

}  // namespace coterie::backup
