// WAIT and WAITAOF in a sharded cluster. A connection's writes may be in any group, so the reply is the
// lowest count of all groups. The leader of a data group stands for "this node": it is asked again and
// again which replicas have what it had applied at the first question (node/replica/copies.h).
#pragma once

#include <map>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class ClusterCopies {
 public:
  // `held`: the replicas of this node. All three outlive it. REQUIRES: groups.map() != nullptr
  ClusterCopies(Groups& groups, node::ControlGroup& control, const node::GroupMap& held);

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

  Groups& groups_;
  node::ControlGroup& control_;
  const node::GroupMap& held_;
  std::map<node::Ticket, Wait> waits_;
  Instant look_at_{INT64_MIN};
};

}  // namespace coterie::shard
