// What a node tells each group about the others (state::Heard): the messages that its clients have seen,
// and the highest revision.
#pragma once

#include <map>

#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/message_order.h"

namespace coterie::shard {

class GroupNews {
 public:
  // The arguments outlive this object.
  GroupNews(Groups& groups, const GroupLinks& links, MessageOrder& messages)
      : groups_(groups), links_(links), messages_(messages) {}

  void compare_revisions();     // about ten times a second
  void send_to(GroupId group);  // call before each write, so that the news share its entry
  void release_messages();      // call in each turn, for messages that await the control group

 private:
  Groups& groups_;
  const GroupLinks& links_;
  MessageOrder& messages_;
  Revision highest_revision_;  // of any group
  std::map<GroupId, Revision> revisions_told_;
  unsigned tends_ = 0;
};

}  // namespace coterie::shard
