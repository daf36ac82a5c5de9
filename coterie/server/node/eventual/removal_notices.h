// Before the leader removes a running node, it gives that node notice. The node stops accepting
// EVENTUAL writes for a while, and answers once it has delivered those that it has. After the removal
// it could deliver them only as long as the leader stays the same.
#pragma once

#include <map>
#include <optional>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class EventualWrites;

class RemovalNotices {
 public:
  // A node that has not answered within `patience` is removed anyway. `world` and `eventual` outlive it.
  RemovalNotices(world::World& world, EventualWrites& eventual, Duration patience)
      : world_(world), eventual_(eventual), patience_(patience) {}

  void on_message(NodeId from, const RemovalNotice& message);
  // The node may have restarted, and then knows nothing of an earlier notice.
  void forget_notice(NodeId node) { given_.erase(node); }
  // For the leader, which calls it again and again until it returns true, and then removes the node.
  bool is_ready_to_leave(NodeId node);

 private:
  struct Given {
    Instant at;
    std::optional<bool> ready = {};  // none: no answer yet
  };

  world::World& world_;
  EventualWrites& eventual_;
  const Duration patience_;
  std::map<NodeId, Given> given_;
};

}  // namespace coterie::node
