// What a node knows about the groups of a sharded cluster, and how an operator changes them.
// Administration::shards() returns it; server/shard/placement implements it. See docs/operate/sharding.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/move_report.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::node {

inline constexpr uint64_t groups_max = 256;  // besides the control group
inline constexpr uint64_t copies_max = 9;
inline constexpr size_t pins_max = 1'024;
inline constexpr size_t pinned_tag_bytes_max = 128;
inline constexpr size_t group_zones_max = 16;

// What the leader of a group tells all nodes, about once a second.
// Its wire form is format (docs/formats/shards.md): fields are only appended.
struct GroupStatus {
  // A slot that holds so much of the group's data that a plan must know where it goes.
  struct LargeSlot {
    uint16_t slot = 0;
    uint64_t bytes = 0;

    bool operator==(const LargeSlot&) const = default;
  };

  NodeId leader = {};
  Term term = {};
  Index applied = {};
  std::vector<NodeStatus::Database> databases = {};  // by number
  uint64_t keys = 0;                                 // of all databases
  uint64_t bytes = 0;                                // an estimate, from keys and values
  uint64_t limit_bytes = 0;  // what its data may grow to; 0: there is no limit
  bool out_of_memory = false;
  bool disks_full = false;  // those of a majority
  uint64_t mismatches = 0;  // ShardState::mismatches
  uint64_t locks = 0;       // transactions that hold locks, wait for them, or are not forgotten yet
  std::vector<NodeId> voters = {};
  std::vector<NodeId> learners = {};
  std::vector<NodeId> unreachable = {};     // members that the leader has not heard lately
  uint8_t memory_level = 0;                 // state::MemoryLevel
  uint64_t oldest_lock_ms = 0;              // for how long the oldest holder has had its locks
  std::vector<LargeSlot> large_slots = {};  // in ascending order
  uint64_t log_space = 0;                   // FreeSpace::told(), of a majority
  uint64_t segment_bytes = 0;               // only with `log_space`
  uint64_t table_bytes = 0;                 // these two as in memory_limits.h
  uint64_t credit_bytes = 0;
  Payload budget = {};  // a state::BudgetReport
  Revision revision = {};
  std::vector<SessionId> subscribing = {};  // whose subscribers it counts
  uint64_t tiered_bytes = 0;                // as in memory_limits.h
  bool counts_tiered_bytes = false;         // they count against its limit, which is maxmemory

  uint64_t counted_bytes() const {
    return bytes + table_bytes -
           std::min(bytes, std::max(credit_bytes, counts_tiered_bytes ? 0 : tiered_bytes));
  }

  static constexpr size_t wire_fields_min = 17;
};

inline bool operator==(const NodeStatus::Database& one, const NodeStatus::Database& other) {
  return one.keys == other.keys && one.expiring == other.expiring;
}

// What is left to do about the groups, each in a sentence for the operator.
struct ShardWork {
  std::vector<std::string> pending = {};   // groups to found or drop, slots and replicas to move
  std::vector<std::string> problems = {};  // what the cluster cannot put right by itself
  std::vector<MoveReport> moves = {};      // those under way, and those of the last minutes

  bool settled() const { return pending.empty(); }
};

// What an operator asks for with COTERIE SHARD.
struct ShardChange {
  enum class Kind : uint8_t {
    add,
    remove,
    rebalance,
    move,
    set,
    pin,
    unpin,
    vacate,
    add_prefix,
    drop_prefix
  };
  Kind kind = Kind::add;
  uint64_t count = 1;     // add
  bool in_total = false;  // add: `count` includes those that are there, of the same `pinned_only`
  GroupId group = {};     // remove, move, pin and set; for set, 0 means the whole cluster
  NodeId node = {};       // vacate
  state::SlotRange slots = {};  // move
  std::string tag = {};         // pin and unpin, without braces; or the prefix
  // For add and set. None: the default, or as it is.
  std::optional<uint8_t> copies = {};
  std::optional<std::vector<std::string>> zones = {};
  std::optional<bool> pinned_only = {};
  // For the whole cluster, as in ShardMap. None: as it is.
  std::optional<uint64_t> move_bytes_per_second = {};
  std::optional<uint32_t> replace_after_seconds = {};
  bool dry_run = false;
  std::string words = {};     // for ShardMap::cause
  bool accepts_loss = false;  // remove: the group has no copy left, and its keys are given up
};

// How often the clients of all nodes have named keys of a slot lately, in a second. By slot; or empty.
using SlotLoads = std::vector<double>;

struct ShardHealth;  // shard_health.h

class Shards {
 public:
  virtual ~Shards() = default;

  // Cheap. The newest that this node knows; valid within the turn. nullptr: it is not sharded.
  virtual const state::ShardMap* map() const = 0;
  // Cheap. The last that was heard of any group of the map, whether or not this node holds a replica
  // of it. Its leader is 0 if none has been heard for seconds: the group may have lost its majority.
  // Its data then stay as they were, and this node's own links say which members are unreachable.
  virtual GroupStatus group_status(GroupId group) const = 0;
  // Looks at all nodes and all slots: for commands of operators and for metrics.
  virtual ShardWork work() const = 0;
  virtual SlotLoads loads() const { return {}; }  // likewise
  // Likewise. nullptr: it is not sharded.
  virtual std::shared_ptr<const ShardHealth> health() const { return nullptr; }

  // Answered with the plan in JSON when the new map is stored, or with the reason why not. The ticket
  // cannot be cancelled. 0: this node is in no cluster yet.
  virtual Ticket change(const ShardChange& change) = 0;
  // Before a node is removed from the cluster. 0: the groups can do without it. Otherwise its replicas
  // are sent elsewhere, and the answer is TRYAGAIN, or an error that says why they cannot be.
  virtual Ticket vacate(NodeId node, bool dry_run) = 0;
};

}  // namespace coterie::node
