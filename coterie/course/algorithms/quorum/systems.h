// Quorum systems: each decides for one fixed membership whether a set of replicas is a quorum. What
// makes it a quorum system: any two quorums that must know of each other share a member.
// Garcia-Molina & Barbara, "How to Assign Votes in a Distributed System", 1985, call a family of
// such sets, of which none contains another, a coterie.
//
//   Threshold   at least so many of the members: majorities, R of N, Byzantine quorums
//   Joint       a majority of the old members and one of the new, while membership changes
//   Votes       members whose voices count differently
//
// Which sizes serve when replicas crash or lie is in sizes.h; Joint and Votes are for crashes. To
// ask costs n log n for n that were heard, and no messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "coterie/base/ids.h"

namespace coterie::quorum {

using Nodes = std::set<NodeId>;

struct Threshold {
  Nodes members;
  size_t least = 1;

  // Nodes that are no members do not count.
  bool is_quorum(const Nodes& heard) const;
};

Threshold majority_of(Nodes members);

// Two memberships at once: what is decided needs a majority of each, so that neither the old nor
// the new members can decide alone whatever each server believes the membership to be. Ongaro's
// dissertation, 2014, section 4.3.
struct Joint {
  Threshold before, after;

  bool is_quorum(const Nodes& heard) const {
    return before.is_quorum(heard) && after.is_quorum(heard);
  }
};

Joint joint(Nodes before, Nodes after);

// Every replica has votes, a reliable or close one more than others; a read gathers `read` votes
// and a write `write`. Gifford, "Weighted Voting for Replicated Data", 1979.
struct Votes {
  std::map<NodeId, uint32_t> votes;
  uint64_t read = 1, write = 1;

  uint64_t total() const;
  uint64_t of(const Nodes& heard) const;
  bool is_read_quorum(const Nodes& heard) const { return of(heard) >= read; }
  bool is_write_quorum(const Nodes& heard) const { return of(heard) >= write; }
  bool possible() const { return 1 <= read && read <= total() && 1 <= write && write <= total(); }
  // Every read quorum meets every write quorum, and any two write quorums meet.
  bool strict() const { return possible() && read + write > total() && 2 * write > total(); }
};

}  // namespace coterie::quorum
