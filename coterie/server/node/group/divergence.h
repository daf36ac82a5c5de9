// Notices when replicas that have applied the same entries hold different data, which only a bug or
// faulty hardware can cause. Nodes put their newest digests (state_checks.h) into their Hellos. A
// replica whose digest differs from one that a majority shares has diverged. Every node that knows
// of that repeats it in its Hellos until that replica is replaced, so a restart does not clear it.
// Without such a majority either side may be wrong, so neither serves clients until that is settled.
//
// Hellos also carry a fingerprint of how the program behaves (server/state/fingerprint.h). A
// mismatch is reported and not refused: replacing a build one node at a time passes through it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "coterie/base/ids.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"

namespace coterie::node {

class Divergence {
 public:
  static constexpr size_t digests_told = 4;   // in a Hello
  static constexpr size_t digests_kept = 64;  // of each node, for peers that lag behind

  struct Options {
    NodeId node;
    size_t nodes = 1;            // in the cluster
    uint16_t feature_level = 0;  // the highest known; other versions compute other digests
    uint64_t fingerprint = 0;    // 0: not known
    bool accepts_differences = false;
  };
  // `io` outlives it.
  Divergence(GroupIo& io, const Options& options) : io_(io), options_(options) {}

  // When the node starts a replica, which is before it has digests of its own.
  void set_replica(ReplicaId replica) { start_anew_if_replaced(options_.node, replica); }
  void on_own_digest(const StateDigest& digest);
  void on_hello(const Hello& hello);  // of a node of this cluster
  void forget(NodeId peer);
  void set_nodes(size_t nodes) { options_.nodes = nodes; }
  void add_to(Hello& hello) const;
  void add_to(NodeStatus& status) const;

  // Why this node must not serve its data; empty: it may.
  const std::string& refusal() const { return refusal_; }
  // The same while its data differ from a peer's, and no majority has said which are right. Its
  // replica goes on as usual, so that a further one can catch up and decide.
  const std::string& dispute() const { return dispute_; }

 private:
  struct Member {
    ReplicaId replica;
    std::deque<StateDigest> digests;
    Index diverged_at;      // a majority has outvoted it
    Index differs_at;       // from this node, without a majority on either side
    Instant disputed_from;  // if it differs
    bool other_build = false;
  };

  Member& start_anew_if_replaced(NodeId node, ReplicaId replica);
  void compare_fingerprints(const Hello& hello, Member& member);
  void remember(Member& member, const StateDigest& digest);
  void compare(const StateDigest& wanted);
  void mark_diverged(NodeId node, Index index, const std::string& others);
  void update_dispute();

  GroupIo& io_;
  Options options_;
  std::map<NodeId, Member> members_;  // this node too
  Index agreed_at_;                   // the newest index at which a majority had this node's digest
  std::string refusal_, dispute_;
};

}  // namespace coterie::node
