// The membership list of one member of a SWIM group: a claim about each, and the order in which it
// probes those that are not dead. Both lie in plain arrays, 24 bytes a member, so that a thousand
// members with a thousand entries each fit into a simulation. See swim.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/swim_message.h"

namespace coterie::detect {

class SwimMembers {
 public:
  // All of `others` are alive in their first incarnation until more is heard.
  // REQUIRES: others.size() < size_max
  SwimMembers(NodeId self, uint32_t incarnation, const std::vector<NodeId>& others,
              size_t size_max);

  const Claim* find(NodeId member) const;  // null: never heard of. Valid until the next learn()
  // True if the claim is new and overrides what was known. When size_max are known, one of the dead
  // is removed for a new live one; if all are live, the new one is not taken in.
  bool learn(const Claim& claim, Random& random);

  const std::vector<Claim>& claims() const { return claims_; }         // by member, itself included
  const std::vector<NodeId>& others() const { return others_; }        // not dead; in probing order
  size_t dead() const { return claims_.size() - 1 - others_.size(); }  // REQUIRES: itself lives

  // Whom to probe. REQUIRES: others() is not empty.
  NodeId any(Random& random) const;  // section 3.1: at random
  // Section 4.3: everybody in turn, in an order that is drawn anew for each round. Between two
  // probes of one member lie at most 2 * others().size() - 1 periods.
  NodeId next(Random& random);
  NodeId any_dead(Random& random) const;  // REQUIRES: dead() > 0
  // Up to `count` different ones, not `but`.
  std::vector<NodeId> pick(size_t count, NodeId but, Random& random) const;

 private:
  size_t place(NodeId member) const;
  bool make_room(const Claim& stranger, Random& random);
  void add_other(NodeId member, Random& random);
  void remove_other(NodeId member);

  NodeId self_;
  size_t size_max_;
  std::vector<Claim> claims_;
  std::vector<NodeId> others_;
  size_t next_ = 0;  // in others_
};

// News that is still to be passed on, with other messages and at no message's cost. What has been
// told least often goes first, and each piece is told a bounded number of times.
class SwimGossip {
 public:
  // There is news of this member; older news of it is told no more. So there is at most one piece a
  // member.
  void add(NodeId member);
  // Appends up to `count` claims, as they stand now, to `out`. Each is told `times` times in all.
  // Of those that `members` has forgotten nothing is told. REQUIRES: times > 0
  void take(size_t count, uint32_t times, const SwimMembers& members, std::vector<Claim>& out);
  size_t size() const { return size_; }

 private:
  std::vector<std::vector<NodeId>> told_;  // [n]: those of which news was told n times
  size_t size_ = 0;
};

}  // namespace coterie::detect
