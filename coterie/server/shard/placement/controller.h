// The controller keeps the shard map in order: it replaces nodes that are lost and groups that cannot be
// founded, corrects the moves, and drops groups that have been emptied. It works on the leader of the control
// group. Its only state besides the map is how long it has been waiting, so a new leader waits anew.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class Controller {
 public:
  struct Options {
    std::function<ClusterFacts()> facts;
    std::function<void(std::string_view)> log;
    Duration election_timeout;  // a longer timeout than usual lengthens the controller's waits
  };
  Controller(Groups& groups, Options options);  // `groups` outlives the controller
  ~Controller();
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  void turn();
  Instant next_deadline() const { return groups_.map() == nullptr ? Instant::never() : look_at_; }

 private:
  struct Retirement {
    CallId call = 0;
    Instant drop_at = Instant::never();
  };

  void look(const state::ShardMap& map, Instant now);
  Overdue find_overdue(const state::ShardMap& map, const ClusterFacts& facts, Instant now);
  bool may_drop(const state::GroupRecord& group, Instant now);
  Duration scaled(Duration usual) const;

  Groups& groups_;
  const Options options_;
  Instant look_at_{0};
  Duration own_work_;  // up to the last turn
  uint64_t seen_version_ = 0;
  CallId storing_ = 0;
  std::map<NodeId, Instant> down_since_;
  std::map<GroupId, Instant> unfounded_since_;
  std::map<GroupId, Retirement> retirements_;
  std::vector<std::string> logged_problems_;
};

}  // namespace coterie::shard
