// Long work and its progress, for the console. Each node reports the parts that it does.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/shard_health.h"

namespace coterie::monitor {

// Its wire form is format (docs/formats/readings.md): fields and kinds are only appended.
struct Task {
  enum class Kind : uint8_t {
    backup,             // `node` serves it, and `number` tells it from others. It counts keys
    rdb_export,         // likewise, without a total
    continuous_backup,  // `node` serves it
    index,              // `name` is being built. It counts keys
    snapshot,           // of `group`, on its way to `node`. It counts bytes
    move,               // from `group` to the group `number`. It counts slots
  };

  Kind kind = Kind::backup;
  NodeId node = {};
  GroupId group = {};
  uint64_t number = 0;
  std::string name = {};
  // All above name the task. The figures of its parts add up.
  uint64_t left = 0, total = 0;  // a total of 0 is not known
  uint64_t sent_bytes = 0;
};

inline constexpr size_t tasks_max = 64;  // of one node

// One for each task of which there are parts, in a stable order. Kinds of later versions are left out.
// `indexed_keys`: of all groups, because a group whose part of an index is complete reports nothing.
std::vector<Task> whole_tasks(const std::vector<Task>& parts, uint64_t indexed_keys);

// The shard map says only which slots are left to move. This remembers how many there were.
class MoveTasks {
 public:
  // The moves that are under way. nullptr: the cluster is not sharded.
  std::vector<Task> follow(const node::ShardHealth* shards);

 private:
  std::map<std::pair<GroupId, uint64_t>, uint64_t> totals_;
};

}  // namespace coterie::monitor
