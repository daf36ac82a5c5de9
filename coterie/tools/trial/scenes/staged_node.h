// A node of a scene. Unlike a ServedNode it has stand-ins for all that the server gives its connections: a process with
// a clock, sockets that can be full, an ACL file, signed tokens and an audit log.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/host/node.h"
#include "coterie/server/turn/turn_runner.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// The two ends of a client's connection. After changing it, poke the node.
struct StagedSocket final : server::StreamHost {
  void touch() override { is_touched = true; }
  size_t unsent_bytes() const override { return unsent.size(); }
  server::SocketFacts socket() const override { return facts; }

  NodeId node;
  std::string remote;
  server::SocketFacts facts;
  std::string written, unsent, received;  // not yet read by the node; by the client; by the scene
  bool reads = true, ends_input = false, has_left = false;  // what the client does
  bool is_closed = false;                                   // by the node

  std::unique_ptr<server::Connection> connection;
  bool is_touched = true, is_read = true, has_ended_input = false;
};

// What outlives the processes of a node.
struct StagedMachine {
  std::map<std::string, std::string> flags;  // for its next start: see staged_flags.h
  std::string acl_file;
  std::string told;  // its warnings and audit records, each followed by "; "
  std::list<std::shared_ptr<StagedSocket>> sockets;
};

struct StagedServices;

class StagedNode final : public world::Process, private server::HostProcess {
 public:
  // `simulation` and `machine` outlive it. REQUIRES: the node can start
  StagedNode(sim::Simulation& simulation, world::World& world, node::NodeOptions options,
             StagedMachine& machine);
  ~StagedNode() override;

  const server::Hub& hub() const { return *hub_; }

  void on_frame(NodeId from, Payload frame) override { turns_->on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { turns_->on_link(peer, change); }
  void on_wake() override { turns_->on_wake(); }
  void end_turn() override;

 private:
  Instant monotonic() const override;
  int64_t wall_microseconds() const override { return world_.now().wall.ms * 1'000; }
  void want_turn_at(Instant when) override;
  std::optional<uint64_t> random_bits() override { return world_.entropy(); }
  void sleep(Duration duration) override;
  bool shut_down(bool at_once) override;

  void read_from(StagedSocket& socket);
  void write_to(StagedSocket& socket);
  void compare_protections();

  sim::Simulation& simulation_;
  world::World& world_;
  StagedMachine& machine_;
  const NodeId self_;
  Duration reading_time_;  // that passes with each look at the clock within a turn
  mutable Duration ahead_;
  Instant wanted_turn_, compare_at_;
  std::unique_ptr<StagedServices> services_;
  server::ProtectionBoard protections_;
  std::optional<server::Hub> hub_;
  std::unique_ptr<node::Node> node_;
  std::optional<server::TurnRunner> turns_;
};

}  // namespace coterie::trial
