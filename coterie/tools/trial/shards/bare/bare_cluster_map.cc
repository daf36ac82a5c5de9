// See bare_cluster.h: the operator, whose plans are stored at once, and whose groups are founded at once.
#include <algorithm>

#include "coterie/server/shard/placement/lost_group.h"
#include "coterie/server/shard/placement/planner.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/tools/trial/shards/bare/bare_cluster.h"

namespace coterie::trial {

namespace {

Payload bare_operation(const state::Operation& operation) {
  return bare_command(state::number::shard_operation, 0, {state::encode(operation).text()});
}

}  // namespace

BareCluster::BareCluster(uint64_t seed, const BareLog& unsharded) : random_(seed) {
  if (random_.chance(0.8)) fault_density_ = random_.chance(0.5) ? 0.3 : 1;
  if (has_faults() && random_.chance(0.5)) world_.router.request_timeout = milliseconds(400);
  if (random_.chance(0.5)) world_.router.linger = microseconds(random_.between(100, 2'000));
  world_.batches.piece_work = size_t{256} << random_.below(6);
  world_.batches.bytes = 64 * world_.batches.piece_work;
  for (NodeId id(1); id.value <= nodes; id = id.next())
    world_.facts.nodes.push_back({.id = id, .machine = std::to_string(id.value)});
  world_.groups.emplace(state::control_group, BareGroup{unsharded, NodeId(1)});
  store_map(shard::plan_change(state::unsharded_map(), world_.facts, {.count = 3}));
  for (NodeId id(1); id.value <= nodes; id = id.next())
    nodes_[id] = std::make_unique<BareNode>(world_, id, random_.next());
}

const state::StateData& BareCluster::control() const {
  return world_.groups.at(state::control_group).log.state().data();
}

void BareCluster::operate(GroupId id, const Payload& command) {
  BareLog& log = group(id).log;
  SessionId& session = operator_sessions_[id];
  if (!session) session = log.open_session(NodeId(1 + log.state().applied().value));
  spread(id, log.run(session, command));
}

// False: the planner has refused it.
bool BareCluster::store_map(Result<state::ShardMap> next) {
  if (!next) return false;
  ++next->version;
  std::vector<GroupId> founded;
  for (state::GroupRecord& record : next->groups) {
    if (world_.groups.contains(record.id)) continue;
    record.identity.low = record.id.value;
    record.members = record.nodes;
    founded.push_back(record.id);
    world_.groups.emplace(record.id, BareGroup{BareLog(control().now_ms),
                                               nodes_.empty() ? record.nodes[0] : living_node()});
  }
  operate(state::control_group, bare_operation(state::SetMap{*next}));
  if (*state::shard_map(control()) != *next) world_.fail("the control group refuses a planned map");
  for (const GroupId id : founded) {
    operate(id, bare_operation(state::SetCatalog{id, control().shard->catalog_version,
                                                 state::encode_catalog(control())}));
  }
  return true;
}

bool BareCluster::change_map(std::string_view key) {
  using Kind = node::ShardChange::Kind;
  const state::ShardMap& map = *state::shard_map(control());
  const bool is_busy = !map.moves.empty() || !state::prefix_work(control()).empty();
  if (!random_.chance(is_busy ? 0.05 : 0.6)) return false;
  const uint64_t what = random_.below(100);
  if (what < 12) {
    const std::vector<std::string>& wanted = state::wanted_prefixes(control());
    const bool drops = !wanted.empty() && random_.chance(0.6);
    const std::string prefix = drops ? wanted[0] : std::string(key.substr(0, 1 + what % 4));
    operate(state::control_group,
            bare_command(state::change_prefixes_number, 0, {drops ? "drop" : "add", prefix}));
    return true;
  }
  const uint16_t slot = control().keyspace.slot_of(key);
  const auto width = static_cast<uint16_t>(what < 30 ? random_.below(3'000) : 0);
  node::ShardChange change{.kind = Kind::move,
                           .group = map.groups[1 + random_.below(map.groups.size() - 1)].id,
                           .slots = {static_cast<uint16_t>(slot - std::min(slot, width)), slot}};
  if (what < 18) change.kind = map.groups.size() > 3 && what % 2 == 0 ? Kind::remove : Kind::add;
  return (change.kind != Kind::add || map.groups.size() < 5) &&
         store_map(shard::plan_change(map, world_.facts, change));
}

bool BareCluster::is_settled() const {
  const state::ShardMap& map = *state::shard_map(control());
  const auto is_in_order = [](const state::GroupRecord& one) {
    return one.slots == one.planned && !one.leaving &&
           one.repair == state::GroupRecord::Repair::none;
  };
  return std::ranges::all_of(map.groups, is_in_order) && state::prefix_work(control()).empty() &&
         is_quiet();
}

node::StateSnapshot BareCluster::lose_group() {
  const state::ShardMap& map = *state::shard_map(control());
  const node::ShardChange change{.kind = node::ShardChange::Kind::remove,
                                 .group = map.groups[1 + random_.below(map.groups.size() - 1)].id,
                                 .accepts_loss = true};
  if (!store_map(shard::plan_loss_of_group(map, world_.facts, change, false))) return nullptr;
  group(change.group).down_until = Instant::never();
  fault_density_ = std::max(fault_density_, 0.1);  // a node with the old map waits in vain
  return node::snapshot_of(group(change.group).log.state());
}

}  // namespace coterie::trial
