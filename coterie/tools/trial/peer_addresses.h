// The simulator's links join every two nodes. PeerAddresses lays addresses over them, for trials in
// which the members change: a frame leaves only if its sender has the receiver among its peers
// (world::Network::set_peers) at the address where the receiver is now. A notice of the roster always
// leaves, because a real one goes back on the connection that it refuses.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/world/world.h"

namespace coterie::trial {

class PeerAddresses {
 public:
  PeerAddresses();
  ~PeerAddresses();

  // The world for a process that starts with these options. Valid as long as this and `world` are.
  world::World& world_for(world::World& world, const node::NodeOptions& options);

  std::string of(NodeId node) const;
  void set(NodeId node, std::string address) { moved_[node] = std::move(address); }
  // As of the last process of `from`.
  bool reaches(NodeId from, NodeId to) const;

 private:
  class AddressedWorld;

  std::map<NodeId, std::string> moved_;
  std::map<NodeId, world::Peers> peers_;
  std::map<NodeId, std::unique_ptr<AddressedWorld>> worlds_;
};

}  // namespace coterie::trial
