// The file `shards` in a data directory (docs/formats/shards.md): the newest shard map that the node has
// seen. After a restart the control group's log is applied only when that group has a majority, and the
// data groups must not wait for that. The file is not encrypted, so it leaves out text that users have chosen.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/world/world.h"

namespace coterie::shard {

struct StoredMap {
  ClusterId cluster;
  state::ShardMap map;
};
Payload encode_map_file(StoredMap stored);
std::optional<StoredMap> decode_map_file(const Payload& file);  // none: the file is damaged

class MapFile {
 public:
  explicit MapFile(world::World& world) : world_(world) {}

  // Call this before the first turn. None: the file is damaged, which is logged. REQUIRES: the file exists
  std::optional<StoredMap> load();
  // Replaces the file in one step if the map is newer, but not more than a few times a second.
  void save(ClusterId cluster, const state::ShardMap& map, Instant now);
  Instant next_deadline() const { return waits_ ? write_at_ : Instant::never(); }
  // The highest group id that the durable map has given out.
  GroupId last_group() const { return last_group_; }

 private:
  world::World& world_;
  uint64_t version_ = 0;  // of the durable map
  GroupId last_group_;
  bool writing_ = false;
  bool waits_ = false;
  bool failing_ = false;
  Instant write_at_{INT64_MIN};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
