// See replicas.h.
#include "coterie/server/shard/groups/replicas.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/mutant.h"

namespace coterie::shard {

namespace {
// A group that has left the map still answers the nodes that had requests under way, for so long.
constexpr Duration usual_linger_time = seconds(3);
}  // namespace

Result<void> Replicas::open(const std::vector<world::FileInfo>& files, const state::ShardMap* map) {
  std::map<GroupId, std::vector<world::FileInfo>> found;
  for (const world::FileInfo& file : files) {
    if (auto parsed = parse_file_of_group(file.name))
      found[parsed->first].push_back({std::move(parsed->second), file.size_bytes});
  }
  for (auto& [group, own] : found) {
    auto& replica = all_[group] = std::make_unique<GroupReplica>(host_, group, std::move(own));
    COTERIE_CHECK(replica->open(map == nullptr ? nullptr : map->find(group)));
  }
  share_memory();
  return {};
}

GroupReplica* Replicas::find(GroupId group) const {
  const auto found = all_.find(group);
  return found == all_.end() || found->second->node() == nullptr ? nullptr : found->second.get();
}

void Replicas::follow(const state::ShardMap& map) {
  for (const state::GroupRecord& record : map.groups) {
    GroupReplica* replica = find(record.id);
    if (replica == nullptr) continue;
    const state::GroupRecord lists{
        .id = record.id, .nodes = record.nodes, .members = record.members};
    if (std::exchange(followed_[record.id], lists) != lists) replica->follow(record);
  }
}

bool Replicas::belongs_here(const state::GroupRecord& record) const {
  const NodeId self = host_.options.node;
  return std::ranges::count(record.nodes, self) > 0 ||
         (!record.identity && std::ranges::count(record.founders, self) > 0);
}

// nullptr: it stays.
const char* Replicas::reason_to_delete(GroupId group, const node::Node& node,
                                       const state::ShardMap& map, bool fresh, Instant now) {
  if (node.removed()) return "the group has removed it";
  const state::GroupRecord* record = map.find(group);
  if (record == nullptr) {
    if (group > map.last_group) return nullptr;  // the map is older than the replica
    const Duration linger_time =
        node::in_proportion(usual_linger_time, host_.options.replica.raft.election_timeout_min);
    const Instant left_at = left_at_.try_emplace(group, now).first->second;
    return now - left_at >= linger_time ? "the group has left the cluster" : nullptr;
  }
  if (record->identity && node.belongs_to() && node.belongs_to() != record->identity)
    return "the group was founded without it";
  if (!fresh || belongs_here(*record)) return nullptr;
  if (COTERIE_MUTANT("shard-replica-deleted-before-removal")) return "the map lists other nodes";
  // An empty replica has promised nothing.
  const bool is_member = std::ranges::count(record->members, host_.options.node) > 0;
  return !node.belongs_to() && !is_member ? "it is not needed any more" : nullptr;
}

void Replicas::tend(const state::ShardMap& map, bool fresh, GroupId durable, Instant now) {
  std::erase_if(all_, [](const auto& one) { return one.second->is_deleted(); });
  for (const auto& [group, replica] : all_) {
    const node::Node* node = replica->node();
    const char* reason =
        node == nullptr ? nullptr : reason_to_delete(group, *node, map, fresh, now);
    if (reason == nullptr) continue;
    host_.world.log(world::LogLevel::info,
                    fmt::format("group {}: this node's replica is deleted: {}", group, reason));
    replica->remove();
    followed_.erase(group);
    left_at_.erase(group);
  }
  for (const state::GroupRecord& record : map.groups) {
    if (!fresh || record.id == state::control_group || record.id > durable ||
        all_.contains(record.id) || !belongs_here(record))
      continue;
    host_.world.log(world::LogLevel::info,
                    fmt::format("group {}: this node gets a replica", record.id));
    auto& replica = all_[record.id] =
        std::make_unique<GroupReplica>(host_, record.id, std::vector<world::FileInfo>());
    if (const Result<void> opened = replica->open(&record); !opened)
      host_.world.stop(opened.error().message);
  }
  share_memory();
}

void Replicas::share_memory() {
  const auto runs = [](const auto& one) { return one.second->node() != nullptr; };
  const auto count = static_cast<uint64_t>(std::ranges::count_if(all_, runs));
  for (const auto& [group, replica] : all_) {
    if (node::Node* node = replica->node())
      node->set_memory_ceiling(ceiling_of_data_group(host_.options.replica.memory_ceiling, count));
  }
}

// Replicas of two foundings of one group never hear each other, and none joins the wrong one.
void Replicas::on_frame(NodeId from, const Envelope& envelope, Payload frame,
                        const state::ShardMap* map) {
  GroupReplica* replica = find(envelope.group);
  if (replica == nullptr) return;
  const state::GroupRecord* record = map == nullptr ? nullptr : map->find(envelope.group);
  ClusterId expected = replica->node()->belongs_to();
  if (!expected && record != nullptr) expected = record->identity;
  if (expected && envelope.identity && envelope.identity != expected) return;
  replica->touch();
  replica->node()->on_frame(from, std::move(frame));
}

void Replicas::on_link(NodeId peer, world::LinkChange change) {
  for (const auto& [group, replica] : all_) {
    if (replica->node() == nullptr) continue;
    replica->touch();
    replica->node()->on_link(peer, change);
    replica->service().on_link(peer, change);
  }
}

void Replicas::on_peer_busy(NodeId peer) {
  for (const auto& [group, replica] : all_) {
    if (replica->node() == nullptr) continue;
    replica->touch();
    replica->node()->on_peer_busy(peer);
  }
}

void Replicas::set_parameters(const node::NodeParameters& parameters) {
  host_.parameters = parameters;
  for (const auto& [group, replica] : all_) {
    if (replica->node() != nullptr) replica->apply_parameters();
  }
}

void Replicas::set_keys(const std::shared_ptr<const store::Keyring>& keys) {
  host_.options.log.keys = keys;
  for (const auto& [group, replica] : all_) {
    if (node::Node* node = replica->node()) node->set_keys(keys);
  }
}

}  // namespace coterie::shard
