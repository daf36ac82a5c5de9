// Asks several groups at once where they stand (state/sharding/group_probe.h). Each answer is
// linearizable, so it also shows that the group has a majority.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/state/sharding/group_probe.h"

namespace coterie::shard {

class Probes {
 public:
  using Answers = std::map<GroupId, state::GroupProbe>;

  explicit Probes(Groups& groups) : groups_(groups) {}

  // Replaces the fan-out under way. `done` is called when all have answered, or when one has failed,
  // which missing() then names. It may ask again, or destroy this object. REQUIRES: !asked.empty()
  void ask(const std::set<GroupId>& asked, bool with_slots, std::function<void(Answers)> done);
  void abandon() { fanout_.reset(); }
  GroupId missing() const;  // a group without an answer; 0: none

 private:
  struct Fanout {
    std::set<GroupId> missing;
    std::function<void(Answers)> done;
    Answers answers = {};
  };

  Groups& groups_;
  std::shared_ptr<Fanout> fanout_;
};

}  // namespace coterie::shard
