// Restores a backup into memory: loads the snapshot, applies the log, and compares the state with the
// digests that the node has recorded on the way. A verification and a restore both do this.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/backup/log_walk.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/state.h"

namespace coterie::backup {

struct Replayed {
  state::State state;
  PartHeader snapshot;  // names the cluster and the chain
  store::KeyId master_key = 0;
  int64_t until_ms = 0;  // the state is the cluster's at this time
  uint64_t digests_compared = 0;
  // Of a cluster that was sharded: its map, and the keys of all groups. `state` is one group.
  std::shared_ptr<const state::ShardMap> shards = {};
  uint64_t keys_of_shards = 0;
  int64_t followed_from_ms = 0;  // as `until_ms`, for the moment of Reading::follower

  uint64_t keys() const { return shards != nullptr ? keys_of_shards : state.keys(); }
};

// Errors as those of PartReader.
Result<Replayed> load_snapshot(object_store::ObjectReader& in, const Reading& reading,
                               uint64_t total_bytes = 0);

// The state at `moment`, from the first of the chains_for() it that is whole up to there.
// For a sharded cluster that is its last point (points.h) which is not after the moment.
// Fault::corrupt names the damage, and up to where a restore is possible.
Result<Replayed> replay(object_store::ObjectStore& store, const std::vector<const Chain*>& chains,
                        const Moment& moment, const Reading& reading);

struct Verdict {
  std::vector<std::string> problems;      // none: the whole chain can be restored
  std::optional<LogPosition> restorable;  // the last entry that can; none: not even the snapshot
  uint64_t keys = 0;                      // there
  uint64_t digests_compared = 0;
};

// Reads every part. Errors are those of the storage, the key and the format's version.
Result<Verdict> verify(object_store::ObjectStore& store, const Chain& chain,
                       const Reading& reading);

// "a restore is possible up to ...", with the flags for it.
std::string restorable_text(const Chain& chain, const std::optional<LogPosition>& restorable);

}  // namespace coterie::backup
