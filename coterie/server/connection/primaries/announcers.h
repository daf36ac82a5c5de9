// Which node announces the keyspace events of each group at the cluster port. Cluster clients subscribe at
// every primary, so exactly one may do it.
//
// That is the group's primary, but nodes learn of a new one at different times. So the new primary *claims*
// the events by a message in the group's log. All nodes see it at the same place among the events, and change
// over there. Without a claim, or if its node is down, each node goes by the primary that it shows.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/primaries/primaries.h"

namespace coterie::server {

class Announcers {
 public:
  static constexpr Duration claim_interval = seconds(1);

  static std::string claim(GroupId group, NodeId node);
  // `message` may be anything. One that has gone astray, because its key has moved, is ignored.
  void take_claim(GroupId from, std::string_view message);
  void forget_claims() { claimants_.clear(); }  // this node may have missed one

  NodeId announcer_of(GroupId group, const Primaries& primaries) const;
  // The groups that `self` should claim now. It has been their primary for `claim_interval` by then, so
  // a node that has just started, and has not heard of the others yet, takes nothing from them.
  std::vector<GroupId> take_due(const Primaries& primaries, NodeId self, Instant now);

 private:
  std::map<GroupId, NodeId> claimants_;
  std::map<GroupId, Instant> unclaimed_since_;  // or since the last try
};

}  // namespace coterie::server
