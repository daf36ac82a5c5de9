// Delivers the messages of all groups to this node's clients in causal order (Birman, Schiper and
// Stephenson 1991, "Lightweight causal and atomic group multicast").
//
// A node receives the messages of an entry before its replies. With its next write to another group it
// names that entry (state::Heard), and that group's next messages carry the name. Every node holds such messages
// back until it has delivered those of the named entry. So whatever is published through one node keeps its order.
//
// A message waits only for so long, because the group that it waits for may be down.
//
// A message also waits until this node knows the users as its group did, since a subscriber may have lost its
// permission. If that takes too long, the message is dropped. Both timeouts count as a gap (node::ClientSink::on_gap).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/shard/groups/group_frames.h"

namespace coterie::shard {

void deliver_notices(node::ClientSink& clients, GroupId from, const Notices& notices);

class MessageOrder {
 public:
  static constexpr uint64_t held_bytes_max = 32u << 20;  // beyond that, messages do not wait

  // `clients` outlives this object.
  MessageOrder(node::ClientSink& clients, Duration patience)
      : clients_(clients), patience_(patience) {}

  void receive(GroupId from, const Notices& notices, Instant now);
  // No more messages up to this index will come from the group.
  void advance(GroupId group, Index index) { sources_[group].received = index; }
  void know_users(uint64_t catalog) { users_ = catalog; }
  // The group has left the map, or has gone back in time. `has_all`: none of its messages can be missing here.
  void forget(GroupId group, bool has_all);
  bool holds_any() const { return held_bytes_ > 0; }
  void turn(Instant now);  // delivers what need not wait any longer

  // What has arrived from other groups since the last call for `target`.
  std::vector<state::MessageMark> take_news_for(GroupId target);
  void repeat_news_for(GroupId target) { sources_[target].told = 0; }

 private:
  struct Held {
    GroupId from;
    Notices notices;
    Instant until;
    uint64_t bytes = 0;
  };
  struct Source {
    Index received;
    Index newest;          // the last entry that had messages
    uint64_t arrival = 0;  // the value of `arrivals_` when `newest` arrived
    uint64_t told = 0;     // the group has been told of the arrivals up to this one
    std::deque<Held> held;
  };

  bool knows_users_of(const Notices& notices) const;
  bool must_wait(const Notices& notices) const;

  node::ClientSink& clients_;
  const Duration patience_;
  std::map<GroupId, Source> sources_;
  uint64_t arrivals_ = 0;
  uint64_t users_ = 0;
  uint64_t held_bytes_ = 0;
};

}  // namespace coterie::shard
