// What every part of the connection layer may know: the settings, the interfaces of the node, and
// the time of this turn.
#pragma once

#include <string>
#include <utility>

#include "coterie/base/time.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/node/messages/interfaces.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::server {

class NodeContext {
 public:
  NodeContext(const NodeContext&) = delete;
  NodeContext& operator=(const NodeContext&) = delete;

  const Settings& settings() const { return settings_; }
  void set_memory_limit(uint64_t bytes) { settings_.memory_limit_bytes = bytes; }
  const ConnectionLimits& limits() const { return settings_.limits; }
  const state::ClusterSettings& cluster_settings() const;  // as far as this node has applied

  node::Gateway& gateway() const { return *interfaces_.gateway; }
  const node::NodeView& view() const { return *interfaces_.view; }
  node::Administration& administration() const { return *interfaces_.administration; }
  node::Durability& durability() const { return *interfaces_.durability; }
  node::EventualGateway& eventual() const { return *interfaces_.eventual; }
  NodeId node() const { return node_; }    // this one
  size_t nodes() const { return nodes_; }  // of the cluster
  HostProcess& process() const;
  Now now() const { return now_; }
  Instant started() const { return started_; }
  void warn(const std::string& line) const {
    if (settings_.warn) settings_.warn(line);
  }
  void want_turn() const {
    if (settings_.want_turn) settings_.want_turn();
  }
  const state::CommandTable& commands() const { return commands_; }  // all that a client may send

 protected:
  NodeContext(Settings settings, const state::CommandTable& commands)
      : settings_(std::move(settings)), commands_(commands) {}

  Settings settings_;
  const state::CommandTable& commands_;
  node::Interfaces interfaces_;
  NodeId node_;
  size_t nodes_ = 1;
  Now now_;
  Instant started_;
};

}  // namespace coterie::server
