// Serves WAIT and WAITAOF. A connection's writes may be in any group, so the reply is the
// lowest count of all groups. The leader of a data group stands for "this node": it is asked again and
// again which replicas have what it had applied at the first question (node/replica/peer_progress.h).
// For the control group, this node asks its own replica.
#pragma once

#include <map>
#include <span>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class ReplicaWaits {
 public:
  ReplicaWaits(NodeGroups& groups, node::ControlGroup& control);  // both outlive this object

  // As in node::Durability. For data groups, count() tells only what holds for every acknowledged write.
  Reply count(bool synced) const;
  node::Ticket await(const node::ReplicasWanted& wanted);
  // Both return false if the ticket does not wait here.
  bool cancel(node::Ticket ticket) { return waits_.erase(ticket) > 0; }
  bool unblock(node::Ticket ticket);
  size_t waiting() const { return waits_.size(); }

  void take_answers(node::Group::Answers& answers);  // call in each turn; appends to `answers`
  Instant next_deadline() const { return waits_.empty() ? Instant::never() : look_at_; }

 private:
  struct Heard {
    Index index = {};  // 0: no answer has come yet
    node::ReplicaCount count = {};
  };
  struct Wait {
    node::ReplicasWanted wanted;
    node::PeerProgress::Committed control_entry;
    Instant began_at;
    Instant deadline;
    Instant ask_at;
    std::map<GroupId, Heard> groups = {};
  };

  std::span<const state::GroupRecord> data_groups() const;
  node::ReplicaCount guaranteed(size_t others, bool synced) const;
  node::ReplicaCount count_in_control(const node::PeerProgress::Committed& entry,
                                      const node::ReplicasWanted& wanted) const;
  node::ReplicaCount poll_groups(node::Ticket ticket, Wait& wait, Instant now);
  void on_message(NodeId from, const Payload& bytes);

  NodeGroups& groups_;
  node::ControlGroup& control_;
  std::map<node::Ticket, Wait> waits_;
  uint64_t progress_changes_ = 0;  // of the control group
  Instant look_at_{INT64_MIN};
};

}  // namespace coterie::shard
