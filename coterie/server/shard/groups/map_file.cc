// See map_file.h.
#include "coterie/server/shard/groups/map_file.h"

#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

namespace {
constexpr std::string_view map_magic = "COTSHRD1";
constexpr std::string_view unfinished_map_file = "shards.new";
constexpr size_t map_checked_at = 12;  // behind the magic and the CRC
constexpr size_t map_at = map_checked_at + 16;
constexpr Duration map_write_interval = milliseconds(250);  // each batch of a move changes the map
}  // namespace

Payload encode_map_file(StoredMap stored) {
  stored.map.pins.clear();
  stored.map.cause.clear();
  PayloadBuilder checked;
  wire::encode(checked, stored.cluster);
  checked.append(state::encode(stored.map).view());
  PayloadBuilder file;
  file.append(map_magic);
  wire::put_integer(file, crc32c(checked.view()));
  file.append(checked.view());
  return file.take();
}

std::optional<StoredMap> decode_map_file(const Payload& file) {
  if (file.size() < map_at || !file.view().starts_with(map_magic) ||
      crc32c(file.view().substr(map_checked_at)) !=
          load_le<uint32_t>(file.data() + map_magic.size()))
    return std::nullopt;
  auto map = state::decode_request<state::ShardMap>(file.slice(map_at, file.size() - map_at));
  if (!map || map->groups.empty()) return std::nullopt;
  StoredMap stored{{}, *std::move(map)};
  stored.cluster.high = load_le<uint64_t>(file.data() + map_checked_at);
  stored.cluster.low = load_le<uint64_t>(file.data() + map_checked_at + 8);
  return stored;
}

std::optional<StoredMap> MapFile::load() {
  const Result<Payload> file = world_.disk().load(node::shard_map_file);
  std::optional<StoredMap> stored = file ? decode_map_file(*file) : std::nullopt;
  if (!stored) {
    world_.log(world::LogLevel::warning,
               "the file `shards` is damaged: the shard map is taken from the control group");
    return std::nullopt;
  }
  version_ = stored->map.version;
  last_group_ = stored->map.last_group;
  return stored;
}

void MapFile::save(ClusterId cluster, const state::ShardMap& map, Instant now) {
  waits_ = !writing_ && map.version > version_;
  const bool is_urgent = map.last_group > last_group_ && !failing_;  // replicas wait for it
  if (!waits_ || (now < write_at_ && !is_urgent)) return;
  waits_ = false;
  writing_ = true;
  const Payload bytes = encode_map_file({cluster, map});
  std::vector<store::Step> steps = store::replacement(world_.disk(), node::shard_map_file,
                                                      unfinished_map_file, bytes.size(), {bytes});
  const auto done = [this, version = map.version, last = map.last_group](const Result<void>& all) {
    writing_ = false;
    write_at_ = world_.now().monotonic + map_write_interval;
    if (!std::exchange(failing_, !all) && !all) {
      world_.log(world::LogLevel::warning,
                 "the file `shards` cannot be written now: " + all.error().message);
    }
    if (!all) return;
    version_ = version;
    last_group_ = last;
  };
  store::run_steps(alive_, std::move(steps), done);
}

}  // namespace coterie::shard
