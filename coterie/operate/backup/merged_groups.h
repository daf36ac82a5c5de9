// Loads the snapshot of a sharded cluster (server/node/messages/backup_groups.h) as the state of a
// cluster with one group: the control group's state, with the keys of all groups.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::backup {

// Fault::corrupt unless the state is the one that the node had, whose digest_for_backup() is `recorded`.
Result<void> compare_digest(const state::State& state, uint64_t recorded);

// Any bytes will do. Errors are Fault::corrupt, or those of state::SnapshotLoader.
class MergedGroups {
 public:
  struct Whole {
    state::State state;
    std::shared_ptr<const state::ShardMap> map;  // that the cluster had
    uint64_t keys = 0;
    uint64_t groups = 0;
  };

  // Without `keeps_keys` the keys of each data group are only checked and counted, so that one
  // group is in memory at a time.
  explicit MergedGroups(bool keeps_keys) : keeps_keys_(keeps_keys) {}

  static bool begins_with(std::string_view data) { return data.starts_with(node::groups_magic); }
  Result<void> feed(std::string_view data);  // of one frame
  // `applied`: the index that the backup is known by. The control group has moved on to it after its
  // copy was frozen.
  Result<Whole> finish(Index applied);

 private:
  Result<void> end_group(uint64_t digest);

  const bool keeps_keys_;
  node::GroupList list_;
  size_t loaded_ = 0;  // groups
  std::optional<state::SnapshotLoader> loader_;
  std::optional<state::State> merged_;
  state::SlotSet slots_;
  uint64_t keys_ = 0;
};

}  // namespace coterie::backup
