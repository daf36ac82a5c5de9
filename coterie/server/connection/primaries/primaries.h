// Which node the cluster port of a sharded cluster shows as the primary of each slot, and when it sends a
// client there. A group's slots are shown at its preferred leader, so an election changes nothing. Only
// while that node is down or draining are they shown at another one.
//
// Any node can serve any slot, so a redirection is only advice. Nodes learn of a change at different times,
// and would send a client back and forth meanwhile. So a node that has lost a slot goes on serving it for
// `grace`, and only a node whose map is younger than `map_age_max` may redirect.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::server {

class Primaries {
 public:
  static constexpr Duration grace = seconds(2), map_age_max = seconds(1);

  // A node that has a cluster port and is up.
  struct Candidate {
    NodeId node;
    std::string address;  // of that port
    bool draining = false;
  };
  using LeaderOf = std::function<NodeId(GroupId)>;  // 0: none is known

  // REQUIRES: `self` is among the candidates
  void update(const state::ShardMap& map, std::vector<Candidate> candidates,
              const LeaderOf& leader_of, NodeId self, Instant now);
  bool is_due(const state::ShardMap& map, Instant now) const;

  uint64_t version() const { return version_; }  // of the map; 0: there was no update
  bool any_group_is_led() const { return any_group_is_led_; }
  std::span<const GroupId> groups_here() const { return groups_here_; }  // with slots; ascending
  // Also of a group without slots, or one that has left the map. 0: it is not known.
  NodeId primary_of(GroupId group) const;
  bool is_up(NodeId node) const { return find(node) != nullptr; }
  state::SlotRanges slots_at(NodeId node) const;
  // Where a client should ask for this slot; nullptr: here. Valid until the next update.
  // REQUIRES: version() != 0
  const Candidate* elsewhere(uint16_t slot, Instant now) const;

 private:
  struct Slot {
    NodeId primary;
    Instant served_until{0};  // if its primary was this node before
  };

  const Candidate* find(NodeId node) const;
  NodeId choose(const state::GroupRecord& group, NodeId leader) const;

  uint64_t version_ = 0;
  NodeId self_;
  Instant updated_at_;
  bool any_group_is_led_ = false;
  std::vector<Candidate> candidates_;
  std::vector<NodeId> chosen_;  // for each group of the map
  std::map<GroupId, NodeId> of_groups_;
  std::vector<GroupId> groups_here_;
  std::vector<Slot> slots_;
};

}  // namespace coterie::server
