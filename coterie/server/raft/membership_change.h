// What the owner of a group may ask its leader to change about the members, and the answer. See
// Raft::change_membership(). The rules and their reasons are in membership_change.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/base/ids.h"

namespace coterie::raft {

struct MembershipChange {
  enum class Kind : uint8_t {
    add_learner,       // the leader promotes it by itself once it has caught up
    add_read_replica,  // it stays a learner until it is promoted
    promote,           // a member without a vote that has caught up
    // For good: see Membership::removed. A node that is no member is only recorded as removed, so
    // the owner should refuse nodes that it has never heard of.
    remove,
    set_context,  // nothing else changes
    demote,       // a voter other than the leader becomes a standby
    add_witness,  // as add_learner
  };
  Kind kind = Kind::set_context;
  NodeId node = {};
  // Of a node that is added. Zero: its place is kept until PeerReplica names its replica. A node
  // that was removed may be added again, but only with another replica.
  ReplicaId replica = {};
  // Replaces Membership::context in the same entry. None: the context stays as it is.
  std::optional<std::string> context = {};
};

struct ChangeResult {
  enum class Outcome : uint8_t {
    // The change is entry `index` of the leader's term. Like any entry, it may be lost with the
    // leader before it is committed. Asking again is safe.
    accepted,
    unchanged,   // the committed membership already is as asked
    not_leader,  // ask the leader
    // Ask again soon, whoever leads then: an earlier change is not committed yet, the leader is
    // new, a node is a little behind, or the leader hands over because it is to be removed.
    wait,
    refused,  // asking again is of no use until the operator does something
  };
  Outcome outcome = Outcome::refused;
  Index index = {};         // if accepted; 0 in a dry run
  std::string reason = {};  // in plain words, unless accepted
};

}  // namespace coterie::raft
