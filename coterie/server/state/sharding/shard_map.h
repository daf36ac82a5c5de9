// The shard map says which groups a cluster has, on which nodes they should be, and which slots they
// own. It is part of the state of the control group, which every node holds. A cluster has no map until
// it is sharded. Its wire form is format (docs/formats/shards.md): fields are only appended.
//
// For routing the map is a hint: each group's own state says which slots it owns, and checks that.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/state/sharding/slot_set.h"

namespace coterie::state {

// The group that every cluster begins with. When the cluster is sharded it hands its slots to other
// groups, and keeps what belongs to the whole cluster: users, scripts, settings, channels, the tables
// of ONCE and FENCE, and the map.
inline constexpr GroupId control_group{1};

struct GroupRecord {
  // Why the slots that the group really owns may not be its `slots` (shard/moves/slot_repair.h).
  enum class Repair : uint8_t {
    none,
    recovered,  // from a copy that may have missed a handover
    heir,       // it was given slots of a lost group
  };

  GroupId id;                           // never given out twice
  SlotRanges slots = {};                // only the transaction that hands slots over changes them
  std::vector<NodeId> founders = {};    // ordered; they bootstrap the group
  ClusterId identity = {};              // of its replicas' directories; zero: it is not founded yet
  std::vector<NodeId> nodes = {};       // where its replicas should be; the first should lead
  std::vector<NodeId> members = {};     // where they are, as its leader has last recorded
  uint8_t copies = 3;                   // how many `nodes` it should have
  std::vector<std::string> zones = {};  // its nodes must be in one of these; empty: in any
  bool leaving = false;                 // it gives up its slots, and is then dropped
  bool pinned_only = false;             // it gets no slots but those of the tags pinned to it
  SlotRanges planned = {};              // what `slots` should become; `moves` follow from it
  Repair repair = Repair::none;
  NodeId witness = {};  // votes besides `members`, as its leader has last recorded; 0: none does

  // With an even number of copies, a witness lets it survive the loss of one more node.
  bool takes_witness() const { return identity && !nodes.empty() && nodes.size() % 2 == 0; }

  static constexpr size_t wire_fields_min = 11;
  bool operator==(const GroupRecord&) const = default;
};

// The slot of this hash tag stays in this group.
struct Pin {
  std::string tag;
  GroupId group;

  bool operator==(const Pin&) const = default;
};

// Slots that are still to be moved. The leader of `from` moves them, a few at a time.
struct SlotMove {
  GroupId from;
  GroupId to;
  SlotRanges slots = {};

  bool operator==(const SlotMove&) const = default;
};

struct ShardMap {
  uint64_t version = 0;  // rises with each change
  GroupId last_group = control_group;
  // Ordered by id. The first is the control group, of which only `slots` is used.
  std::vector<GroupRecord> groups = {};
  std::vector<Pin> pins = {};
  std::vector<SlotMove> moves = {};
  uint64_t move_bytes_per_second = 0;    // for each group that sends; 0: no limit
  uint64_t slots_planned = 0;            // how many `moves` had when they were last planned
  uint32_t replace_after_seconds = 300;  // a node that is down loses its replicas; 0: never
  std::vector<NodeId> vacated = {};      // they are to leave the cluster, and get no replicas
  std::string cause = {};  // the operator's command that is being carried out; empty: none

  const GroupRecord* find(GroupId id) const;
  GroupRecord* find(GroupId id);
  // Whether this group or the control group awaits a repair. Its slots do not move until then.
  bool awaits_repair(GroupId id) const;
  // Gives the slots to `to`, takes them out of `moves`, and raises the version.
  void reassign(const SlotSet& moved, GroupId to);

  bool operator==(const ShardMap&) const = default;
};

// The map of a cluster that has none: version 0, with all slots in the control group.
ShardMap unsharded_map();
// Whether `next` may replace `current`: its version is the next one, its groups are in order and no id
// is used again, and each slot stays with its group. Only a group that awaits a repair may get slots,
// and only from groups that are dropped.
bool may_follow(const ShardMap& current, const ShardMap& next);
// The owner of each slot.
std::vector<GroupId> slot_owners(const ShardMap& map);

}  // namespace coterie::state
