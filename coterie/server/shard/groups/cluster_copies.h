// WAIT and WAITAOF. A connection's writes may be in any group, so the reply is the
// lowest count of all groups. The leader of a data group stands for "this node": it is asked again and
// again which replicas have what it had applied at the first question (node/replica/copies.h).
// The only group of an unsharded cluster need not be asked again: it answers when it has the copies.
#pragma once

#include <map>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class ClusterCopies {
 public:
  ClusterCopies(NodeGroups& groups, node::ControlGroup& control);  // both outlive it

  // As in node::Durability. The first tells only what holds for every acknowledged write.
  Reply count(bool synced) const;
  node::Ticket await(const node::CopiesWanted& wanted);
  // False: it does not wait here.
  bool cancel(node::Ticket ticket) { return waits_.erase(ticket) > 0; }
  bool unblock(node::Ticket ticket);
  size_t waiting() const { return waits_.size(); }

  void take_answers(node::Group::Answers& answers);  // in each turn; appends them
  Instant next_deadline() const { return waits_.empty() ? Instant::never() : look_at_; }

 private:
  struct Heard {
    Index index = {};  // 0: no answer has come yet
    node::CopyCount count = {};
  };
  struct Wait {
    node::CopiesWanted wanted;
    Instant began_at;
    Instant deadline;
    Instant ask_at;
    std::map<GroupId, Heard> groups = {};
  };

  node::CopyCount guaranteed(const state::GroupRecord& group, bool synced) const;
  node::CopyCount survey(node::Ticket ticket, Wait& wait, Instant now);
  void on_message(NodeId from, const Payload& bytes);

  NodeGroups& groups_;
  node::ControlGroup& control_;
  std::map<node::Ticket, Wait> waits_;
  Instant look_at_{INT64_MIN};
};

}  // namespace coterie::shard
