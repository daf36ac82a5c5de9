// What a plan has in addition when its cluster is sharded: what the operator asks of the shards and
// when, and the kinds of clients that work across groups. tools/trial/shards carries it out.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::trial {

struct Plan;
struct PlanOptions;

// docs/internals/testing/shards.md says what each kind sends, and what must hold.
enum class ShardClientKind : uint8_t {
  accounts,
  items,
  waiters,
  sleepers,
  tokens,
  census,
  flushes,
  deadlines,
  catalog,
  order,
  room,
  feeds,
  creations,
  crossings,
  chains,
  points,
  retries,
  messages,
  tenants,
  pipelines,
  evictions,  // they would evict the keys of other kinds, and so come alone
  caches,     // only focused plans draw it
  hotspot,    // likewise
  lists,      // the list-append workload of tools/workload
};
inline constexpr size_t shard_client_kinds = static_cast<size_t>(ShardClientKind::lists) + 1;
std::string_view shard_client_name(ShardClientKind kind);
std::optional<ShardClientKind> shard_client_of(std::string_view name);
std::string all_shard_clients();  // their names, with commas

// The keys of these clients share a few hash tags, so that one move concerns many of them.
inline constexpr uint64_t shared_tags = 6;
std::string shared_tag(uint64_t number);  // modulo shared_tags

// This one is written without braces, so its keys share a slot only under a prefix rule.
inline constexpr uint64_t tag_without_braces = 1;
// One of the prefixes that the keys of clients have, modulo their number.
std::string used_prefix(uint64_t number);

// All nodes but the first are in this zone.
inline constexpr std::string_view near_zone = "near";

// A request of the operator. While the cluster has no map, each of them shards it instead. A group is
// named by its position among those that the cluster has then, modulo their number.
struct PlannedShardChange {
  enum class Kind : uint8_t {
    add,            // copies
    remove,         // group
    move,           // group, first slot, last slot
    move_used,      // group: the slot of the key that was last used in the history
    rebalance,      // bytes per second
    copies,         // group, copies
    pin,            // group, tag
    unpin,          // tag
    replace_after,  // seconds
    zone,           // group: it is kept in near_zone
    add_prefix,     // prefix
    drop_prefix,    // prefix
  };
  Duration at;  // since the clients began
  Kind kind = Kind::add;
  std::array<uint32_t, 3> numbers = {};  // as listed above

  bool operator==(const PlannedShardChange&) const = default;
};

// "at 1200ms shard move 2 100 200", the form that scenarios are written in.
std::string describe(const PlannedShardChange& change);
// The reverse. Fault::invalid says what was expected.
Result<PlannedShardChange> parse_shard_change(std::string_view line);

// Turns the plan of one group into that of a cluster that is sharded as the options say.
void draw_shards(Plan& plan, const PlanOptions& options);

}  // namespace coterie::trial
