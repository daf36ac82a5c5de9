// Any group may publish, so each needs the counts of all subscribers (state/data/subscriber_counts.h). The
// relay takes the reports of this node's connections in place of the control group, and passes them on to
// all groups. The relay keeps a copy, which it sends again to a group that is new or has lost
// the counts. In the data groups that this node leads, it drops the counts of nodes that are gone.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/groups/outages.h"
#include "coterie/server/state/data/subscriber_counts.h"

namespace coterie::shard {

class SubscriberRelay {
 public:
  // The arguments outlive the relay.
  SubscriberRelay(world::World& world, NodeGroups& groups) : world_(world), groups_(groups) {}

  // `args`: those of number::count_subscribers. The answer is state::relayed_session, and comes when
  // every group has counted the report, has refused it, or is down.
  void report(node::Ticket ticket, std::span<const std::string_view> args);

  void turn(Instant now);
  // Periodic checks need no turn of their own, since a node has one every 100 ms.
  Instant next_deadline() const {
    return due_at_ == Instant{INT64_MIN} ? due_at_ : Instant::never();
  }
  node::Group::Answers take_answers() { return std::exchange(answers_, {}); }

 private:
  // What one group has of this node's counts.
  struct Copy {
    bool begun = false;  // the group has been sent all reports
    bool has_failed = false;
    SessionId session;
    uint64_t calls = 0;  // calls to the group that are under way
    Instant next_try_at{INT64_MIN};
  };

  bool update(GroupId group, Copy& copy, Instant now);
  void send_all(GroupId group);
  void send(GroupId group, const std::vector<std::string>& words);
  bool is_counted(GroupId group, SessionId session) const;
  void drop_unreachable(Instant now);

  world::World& world_;
  NodeGroups& groups_;
  Outages outages_{seconds(2)};
  state::SubscriberCounts own_;  // under state::relayed_session
  std::vector<std::vector<std::string>> unsent_;
  std::vector<node::Ticket> waiting_;
  std::map<GroupId, Copy> copies_;
  std::map<NodeId, Instant> unreachable_since_;
  Instant due_at_{INT64_MIN}, check_links_at_{INT64_MIN};
  node::Group::Answers answers_;
};

}  // namespace coterie::shard
