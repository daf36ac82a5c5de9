// Decides when a replica of a data group is quiescent (docs/decisions/0107-resting-groups.md).
//
// A replica that has had no entry for an election timeout reports so in its node's node heartbeats. The replica is quiescent while
// the leader and a majority report the same, and all other members are gone. In any case, the
// reports of its peers take the place of their heartbeats, their Hellos and its own read probes.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "coterie/server/node/group/peer.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/shard/groups/node_heartbeats.h"

namespace coterie::shard {

class GroupQuiescence {
 public:
  struct Owner {
    std::function<uint64_t(uint64_t told)> refresh_hello;  // as in node::Group
    std::function<Payload()> status;                       // for IdleReport::status
  };

  // `heartbeats` and `peers` outlive this object.
  GroupQuiescence(NodeHeartbeats& heartbeats, node::PeerTable& peers, GroupId group,
                  Duration election_timeout, Owner owner);
  ~GroupQuiescence() { heartbeats_.withdraw(group_); }
  GroupQuiescence(const GroupQuiescence&) = delete;
  GroupQuiescence& operator=(const GroupQuiescence&) = delete;

  void on_hello(const node::Hello& hello) { hellos_[hello.node] = node::digest_of_news(hello); }
  // Tells the replica what the node heartbeats have shown. Call this before the replica gets any input, and a few times a second.
  void hear_peers(node::Replica& replica, ClusterId identity);
  // Call this after each turn of the replica. `settled`: the group has no work of its own. True: the replica is quiescent.
  bool end_turn(node::Replica& replica, ClusterId identity, bool settled, Instant now);

 private:
  const IdleReport* same_idle_report_of(const raft::Member& member) const;
  std::optional<Now> complete_at(const raft::Raft& raft) const;
  uint64_t digest_of_hellos(Instant now);
  bool all_agree(const raft::Raft& raft, Instant now) const;

  NodeHeartbeats& heartbeats_;
  node::PeerTable& peers_;
  const GroupId group_;
  const Duration election_timeout_;
  const Owner owner_;
  std::map<NodeId, uint64_t> hellos_;  // the digest of each peer's last Hello
  uint64_t own_hello_ = 0;
  Instant check_hello_at_;
  Index last_index_;
  Instant last_entry_at_;
  std::optional<IdleReport> idle_report_;
};

}  // namespace coterie::shard
