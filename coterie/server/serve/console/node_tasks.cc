// See node_tasks.h.
#include "coterie/server/serve/console/node_tasks.h"

#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/search/query/info.h"

namespace coterie::server {

namespace {

using monitor::Task;
constexpr size_t index_builds_shown_max = 16;  // of one group

void add_index_builds(const state::Keyspace& keys, std::vector<Task>& tasks) {
  size_t builds = 0;
  for (const auto& index : keys.indexes()) {
    if (index->build == state::search::Index::Build::failed) continue;
    const uint64_t left = state::search::keys_waiting(keys, *index);
    if (left == 0) continue;
    tasks.push_back(
        {.kind = Task::Kind::index, .name = index->schema->name().substr(0, 200), .left = left});
    if (++builds == index_builds_shown_max) return;
  }
}

// Every replica builds the indexes, so only the leader reports them.
void add_work_of_leader(GroupId id, const node::Group& group, std::vector<Task>& tasks) {
  if (const node::StateSnapshot state = group.snapshot(); state && !state->keys_dropped())
    add_index_builds(state->data().keyspace, tasks);
  for (const auto& [node, follower] : group.membership().followers) {
    if (follower.snapshot_bytes == 0 || !follower.answers) continue;
    tasks.push_back({.kind = Task::Kind::snapshot,
                     .node = node,
                     .group = id,
                     .left = follower.snapshot_bytes_left,
                     .total = follower.snapshot_bytes});
  }
}

}  // namespace

std::vector<Task> tasks_of(const node::Node& node, const Services& services) {
  const NodeId self = node.control().options().node;
  std::vector<Task> parts;
  for (const node::CopyProgress& copy : node.progress_of_copies()) {
    parts.push_back({.kind = copy.is_export ? Task::Kind::rdb_export : Task::Kind::backup,
                     .node = copy.reader,
                     .number = copy.cut,
                     .left = copy.keys_left,
                     .total = copy.is_export ? 0 : copy.keys,
                     .sent_bytes = copy.sent_bytes});
  }
  for (const auto& [id, client] : services.clients().all()) {
    if (client->info().backup_use == ClientInfo::BackupUse::continuous && !client->closed())
      parts.push_back({.kind = Task::Kind::continuous_backup, .node = self, .number = id});
  }
  for (const auto& [id, group] : node.held_groups()) {
    if (group->leader() == self) add_work_of_leader(id, *group, parts);
  }
  std::vector<Task> tasks = monitor::whole_tasks(parts, 0);
  if (tasks.size() > monitor::tasks_max) tasks.resize(monitor::tasks_max);
  return tasks;
}

}  // namespace coterie::server
