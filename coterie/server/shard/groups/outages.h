// Tells a group that is down from one that is only electing a leader.
#pragma once

#include <map>

#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

class Outages {
 public:
  // A group is down when it has had no leader for `patience`.
  explicit Outages(Duration patience) : patience_(patience) {}

  // Call this in every turn; most calls do nothing. REQUIRES: groups.map() != nullptr
  void observe(const Groups& groups, Instant now);
  bool is_down(GroupId group) const;

 private:
  const Duration patience_;
  Instant observed_at_{INT64_MIN / 2};
  std::map<GroupId, Instant> leaderless_since_;
};

}  // namespace coterie::shard
