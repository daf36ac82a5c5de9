// See replicas.h.
#include "coterie/server/shard/groups/replicas.h"

#include <algorithm>

#include <fmt/format.h>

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
  for (auto& [group, own] : found)
    COTERIE_CHECK(start(group, std::move(own), map == nullptr ? nullptr : map->find(group)));
  share_memory();
  return {};
}

Replicas::~Replicas() {
  for (const auto& [group, replica] : all_) groups_.erase(group);
}

Result<void> Replicas::start(GroupId group, std::vector<world::FileInfo> found,
                             const state::GroupRecord* record) {
  GroupFiles& files = files_.try_emplace(group, host_.world, group, std::move(found)).first->second;
  if (files.are_being_deleted()) return {};
  COTERIE_TRY(replica, DataGroup::start(host_, group, files, record));
  all_[group] = replica.get();
  groups_[group] = std::move(replica);
  return {};
}

DataGroup* Replicas::find(GroupId group) const {
  const auto found = all_.find(group);
  return found == all_.end() ? nullptr : found->second;
}

void Replicas::follow(const state::ShardMap& map) {
  for (const state::GroupRecord& record : map.groups) {
    DataGroup* replica = find(record.id);
    if (replica == nullptr) continue;
    const state::GroupRecord lists{
        .id = record.id, .nodes = record.nodes, .members = record.members};
    if (std::exchange(followed_[record.id], lists) != lists) replica->follow(record);
  }
}

bool Replicas::belongs_here(const state::GroupRecord& record) const {
  if (host_.control.is_witness()) return record.takes_witness() || record.witness;
  const NodeId self = host_.control.options().node;
  return std::ranges::count(record.nodes, self) > 0 ||
         (!record.identity && std::ranges::count(record.founders, self) > 0);
}

// nullptr: it stays.
const char* Replicas::reason_to_delete(GroupId group, const DataGroup& replica,
                                       const state::ShardMap& map, bool fresh, Instant now) {
  if (replica.removed()) return "the group has removed it";
  const state::GroupRecord* record = map.find(group);
  if (record == nullptr) {
    if (group > map.last_group) return nullptr;  // the map is older than the replica
    const Duration linger_time = node::in_proportion(usual_linger_time, replica.election_timeout());
    const Instant left_at = left_at_.try_emplace(group, now).first->second;
    return now - left_at >= linger_time ? "the group has left the cluster" : nullptr;
  }
  if (record->identity && replica.belongs_to() && replica.belongs_to() != record->identity &&
      !replica.replaces(record->identity))
    return "the group was founded or recovered without it";
  if (!fresh || belongs_here(*record)) return nullptr;
  // An empty replica has promised nothing.
  const bool is_member = std::ranges::count(record->members, host_.control.options().node) > 0;
  return !replica.belongs_to() && !is_member ? "it is not needed any more" : nullptr;
}

void Replicas::tend(const state::ShardMap& map, bool fresh, GroupId durable, Instant now) {
  std::erase_if(files_, [](const auto& one) { return one.second.are_deleted(); });
  for (const auto& [group, replica] : All(all_)) {
    const char* reason = reason_to_delete(group, *replica, map, fresh, now);
    if (reason == nullptr) continue;
    host_.world.log(world::LogLevel::info,
                    fmt::format("group {}: this node's replica is deleted: {}", group, reason));
    replica->send_callers_away();
    files_.at(group).begin_deletion();
    groups_.erase(group);
    all_.erase(group);
    followed_.erase(group);
    left_at_.erase(group);
  }
  for (const state::GroupRecord& record : map.groups) {
    if (!fresh || record.id == state::control_group || record.id > durable ||
        files_.contains(record.id) || !belongs_here(record))
      continue;
    host_.world.log(world::LogLevel::info,
                    fmt::format("group {}: this node gets a replica", record.id));
    if (const Result<void> opened = start(record.id, {}, &record); !opened)
      host_.world.stop(opened.error().message);
  }
  share_memory();
}

void Replicas::share_memory() {
  for (const auto& [id, group] : groups_) group->obey(node::SetReplicasOfNode{groups_.size()});
  for (const auto& [group, replica] : all_)
    replica->set_memory_ceiling(
        ceiling_of_data_group(host_.control.options().replica.memory_ceiling, all_.size()));
}

// Replicas of two foundings of one group never hear each other, and none joins the wrong one.
void Replicas::on_frame(NodeId from, const node::Envelope& envelope, const Payload& frame,
                        const state::ShardMap* map) {
  DataGroup* replica = find(envelope.group);
  if (replica == nullptr) return;
  const state::GroupRecord* record = map == nullptr ? nullptr : map->find(envelope.group);
  ClusterId expected = replica->belongs_to();
  if (!expected && record != nullptr) expected = record->identity;
  if (expected && envelope.identity && envelope.identity != expected) return;
  replica->touch();
  replica->on_frame(from, frame);
}

const std::vector<GroupId>& Replicas::end_turn(Instant now) {
  if (deletes_files()) {
    for (auto& [group, files] : files_) files.turn(now);
  }
  worked_.clear();
  all_quiescent_ = !all_.empty();
  read_activity_ = 0;
  for (const auto& [group, replica] : all_) {
    if (now >= replica->next_deadline()) {
      replica->end_turn(now);
      worked_.push_back(group);
    }
    all_quiescent_ = all_quiescent_ && replica->is_quiescent_untouched();
    read_activity_ += replica->read_activity();
  }
  return worked_;
}

Instant Replicas::next_deadline() const {
  Instant next = Instant::never();
  if (deletes_files()) {
    for (const auto& [group, files] : files_) next = std::min(next, files.next_deadline());
  }
  for (const auto& [group, replica] : all_) next = std::min(next, replica->next_deadline());
  return next;
}

}  // namespace coterie::shard
