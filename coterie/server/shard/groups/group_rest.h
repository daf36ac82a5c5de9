// Decides when a replica of a data group rests (docs/decisions/0107-resting-groups.md).
//
// A replica that has had no entry for an election timeout claims so in its node's beats. The replica rests while
// the leader and a majority claim the same, and all other members are gone. In any case, the
// claims of its peers take the place of their heartbeats, their Hellos and its own read probes.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "coterie/server/node/group/peer.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/shard/groups/node_beats.h"

namespace coterie::shard {

class GroupRest {
 public:
  struct Owner {
    std::function<uint64_t(uint64_t told)> refresh_hello;  // as in node::Group
    std::function<Payload()> status;                       // for IdleClaim::status
  };

  // `beats` and `peers` outlive this object.
  GroupRest(NodeBeats& beats, node::PeerTable& peers, GroupId group, Duration election_timeout,
            Owner owner);
  ~GroupRest() { beats_.withdraw(group_); }
  GroupRest(const GroupRest&) = delete;
  GroupRest& operator=(const GroupRest&) = delete;

  void on_hello(const node::Hello& hello) { hellos_[hello.node] = node::digest_of_news(hello); }
  // Tells the replica what the beats have shown. Call this before the replica gets any input, and a few times a second.
  void hear_peers(node::Replica& replica, ClusterId identity);
  // Call this after each turn of the replica. `settled`: the group has no work of its own. True: the replica rests.
  bool end_turn(node::Replica& replica, ClusterId identity, bool settled, Instant now);

 private:
  const IdleClaim* same_claim_of(const raft::Member& member) const;
  std::optional<Now> complete_at(const raft::Raft& raft) const;
  uint64_t digest_of_hellos(Instant now);
  bool all_agree(const raft::Raft& raft, Instant now) const;

  NodeBeats& beats_;
  node::PeerTable& peers_;
  const GroupId group_;
  const Duration election_timeout_;
  const Owner owner_;
  std::map<NodeId, uint64_t> hellos_;  // the digest of each peer's last Hello
  uint64_t own_hello_ = 0;
  Instant check_hello_at_;
  Index last_index_;
  Instant last_entry_at_;
  std::optional<IdleClaim> claim_;
};

}  // namespace coterie::shard
