// Runs the turns of a node together with its client connections. The server and the simulator both
// use this class, so the simulator tests the order that runs in production. A turn has these steps:
//
// 1. The caller gives the connections the bytes that have arrived, and the world delivers frames and
//    completed disk writes.
// 2. end_turn(): the connections go on with their commands, and then the node ends its turn. In this
//    order all requests of the turn share one batch.
// 3. The caller sends the connections' output.
// 4. after_replies(): asks for another turn if connections can go on at once. Sending their output
//    may be what has allowed that.
#pragma once

#include <optional>
#include <utility>

#include "coterie/server/connection/hub.h"
#include "coterie/server/host/node.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/world/world.h"

namespace coterie::server {

class TurnRunner final : public world::Process {
 public:
  // `parameters`: the cluster settings that node `self` was started with. They are written to the log
  // until the state has recorded them (ClusterSettings::set_at_start). `world`, `hub` and `node`
  // outlive this object.
  TurnRunner(world::World& world, Hub& hub, node::Node& node, NodeId self,
             state::SettingValues parameters)
      : world_(world), hub_(hub), node_(node), self_(self), parameters_(std::move(parameters)) {}

  void on_frame(NodeId from, Payload frame) override { node_.on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { node_.on_link(peer, change); }
  void on_slow_link(NodeId from) override { node_.on_slow_link(from); }
  void on_wake() override { node_.on_wake(); }
  void end_turn() override;
  void after_replies();

  // When end_turn() was last called.
  Instant turn_time() const { return turn_time_; }
  // The node is shutting down, and should start no further writes of its own.
  void stop_announcing() { announce_at_ = Instant::never(); }
  // Whether the node is ready, and the cluster has the parameters with which it was started.
  bool has_parameters() const;

 private:
  bool can_announce() const;
  bool is_overridden(const state::SettingValues& values) const;
  std::optional<state::SettingValues> unannounced_parameters() const;  // REQUIRES: can_announce()
  void warn_of_resets(const state::SettingValues& values) const;
  void announce_parameters();

  world::World& world_;
  Hub& hub_;
  node::Node& node_;
  const NodeId self_;
  const state::SettingValues parameters_;
  Instant turn_time_{0};
  Instant announce_at_{0};
  bool insists_ = hub_.settings().stand_in != StandIn::no;  // until its parameters have held once
};

}  // namespace coterie::server
