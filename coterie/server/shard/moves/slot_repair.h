// Makes the shard map and the groups agree again after a recovery, or after a lost group was removed. It
// works on the leader of the control group while a record of the map asks for a repair.
//
// A repair is an ordinary transaction. It locks all slots of the groups, and so waits until the resolvers
// have finished every earlier transaction there. The answers say which slots each group owns. The steps
// carry out the plan (repair_plan.h), and then the requests are taken off the map. A repair is safe to repeat.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "coterie/server/shard/moves/repair_plan.h"
#include "coterie/server/shard/router/coordinator.h"

namespace coterie::shard {

class SlotRepair {
 public:
  struct Options {
    std::function<void(std::string_view)> warn;
    std::function<bool()> all_nodes_are_up;  // and have joined the control group
    Duration patience;                       // as in RouterOptions
  };
  // Both references outlive this object.
  SlotRepair(Groups& groups, Coordinator& coordinator, Options options)
      : groups_(groups), coordinator_(coordinator), options_(std::move(options)) {}
  ~SlotRepair();
  SlotRepair(const SlotRepair&) = delete;
  SlotRepair& operator=(const SlotRepair&) = delete;

  void turn(Instant now);  // a few times a second at least

 private:
  // All that a repair depends on. A repair that has left slots undecided is repeated only when this changes.
  struct Circumstances {
    uint64_t map_version = 0;
    std::set<GroupId> asked = {};
    bool knows_all_groups = false;

    bool operator==(const Circumstances&) const = default;
  };

  Circumstances circumstances(const state::ShardMap& map, Instant now);
  void on_locked(const Attempt::LockResult& result);
  void commit(const SlotsByGroup& owned);
  void report(const RepairPlan& plan) const;
  void mark_repaired(const state::ShardMap& expected, const std::set<GroupId>& repaired);
  void give_up();

  Groups& groups_;
  Coordinator& coordinator_;
  const Options options_;
  std::optional<Attempt> attempt_;
  CallId call_ = 0;
  Circumstances tried_;
  std::set<GroupId> retired_;  // groups that refuse locks, and own nothing
  Instant look_at_{INT64_MIN};
  Instant give_up_at_ = Instant::never();
  Instant all_groups_known_at_ = Instant::never();
  unsigned failures_ = 0;
};

}  // namespace coterie::shard
