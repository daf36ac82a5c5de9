// Makes the data groups what the map asks for, and the map say what they are. The leader of a group
//
//   - records the group's identity and its voters in the map, also after `coterie recover`;
//   - adds the nodes that are missing, and removes the others only when all wanted members are voters;
//   - hands over when its node is drained, stopping, or about to be removed.
//
// The node that should lead asks for the leadership itself, because only it knows whether it is fit to lead. Each step
// follows from the map and the group's members alone, so any leader can take the next one.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/replicas.h"

namespace coterie::shard {

class Reconciler {
 public:
  // The arguments outlive the reconciler.
  Reconciler(Groups& groups, Transport& transport, const node::ControlGroup& control,
             const Replicas& replicas);

  // Call this a few times a second. `fresh`: as for Replicas::tend. `stopping`: this node is shutting down.
  void look(const state::ShardMap& map, bool fresh, bool stopping, Instant now);
  void on_wants_to_lead(NodeId from, GroupId group, const state::ShardMap& map);
  // Call this with each new map. A recovered control group may have lost the newest groups, and is told of them.
  void note_forgotten_groups(const state::ShardMap& before, const state::ShardMap& after);
  bool knows_forgotten_groups() const { return !forgotten_.empty(); }

 private:
  struct Duty {
    Instant change_at{INT64_MIN};  // the next change of members
    Instant hand_over_at{INT64_MIN};
    Instant give_way_at{INT64_MIN};  // while this node is slow
    unsigned hand_overs = 0;
    std::optional<Instant> fit_since = {};
    Instant ask_at{INT64_MIN / 2};  // the next request to lead
    unsigned asked = 0;
    // A recovered replica replaces the former group at `replace_at` if that has shown no leader, and
    // gives way at `yield_at` if it still has one.
    Instant replace_at = Instant::never();
    Instant yield_at = Instant::never();
  };

  // Returns true if this node is the next to be removed.
  bool change_members(const state::GroupRecord& record, DataGroup& own, Duty& duty, Instant now);
  void hand_over(const state::GroupRecord& record, DataGroup& own, Duty& duty, Instant now,
                 const std::function<bool(NodeId)>& may_inherit);
  void ask_to_lead(const state::GroupRecord& record, const DataGroup& own, Duty& duty, Instant now);
  bool may_replace(const state::GroupRecord& record, DataGroup& own, Instant now);
  void record_members(Instant now);
  Duration scaled(Duration usual) const;

  Groups& groups_;
  Transport& transport_;
  const node::ControlGroup& control_;
  const Replicas& replicas_;
  std::map<GroupId, Duty> duties_;
  std::map<GroupId, state::GroupRecord> forgotten_;
  uint64_t map_version_ = 0;
  unsigned looks_ = 0;            // calls of look() with that map
  bool skips_quiescent_ = false;  // in this look
  bool recording_ = false;
  Instant record_at_{INT64_MIN};
};

}  // namespace coterie::shard
