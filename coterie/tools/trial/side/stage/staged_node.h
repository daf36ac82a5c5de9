// A node of a Stage. Unlike a ServedNode it has stand-ins for all that the server gives its connections: a process with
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
#include "coterie/server/resp/value.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/cluster/simulated_allocator.h"

namespace coterie::trial {

// The two ends of a client's connection. After changing it, poke the node.
struct StagedSocket final : server::StreamHost {
  void touch() override { is_touched = true; }
  size_t unsent_bytes() const override { return unsent.size(); }
  server::SocketFacts socket() const override { return facts; }

  NodeId node;
  std::string remote;
  server::SocketFacts facts;
  std::string written, unsent, received;  // not yet read by the node; by the client; by the script
  size_t piece_bytes = 4'096;             // that the node reads in one turn, at most
  resp::ReplyParser parser;               // of the client
  bool reads = true, ends_input = false, has_left = false;  // what the client does
  bool is_closed = false;                                   // by the node

  std::unique_ptr<server::Connection> connection;
  bool is_touched = true, is_read = true, has_ended_input = false;
};

// What outlives the processes of a node.
struct StagedMachine {
  node::NodeOptions options;                 // for its next start
  std::map<std::string, std::string> flags;  // the same: see staged_flags.h
  std::string start_error;                   // of its last start
  std::string acl_file;
  std::string told;  // its warnings and audit records, each followed by "; "
  std::list<std::shared_ptr<StagedSocket>> sockets;
};

struct StagedServices;

class StagedNode final : public NodeProcess, private server::HostProcess {
 public:
  // `simulation` and `machine` outlive it.
  StagedNode(sim::Simulation& simulation, world::World& world, StagedMachine& machine);
  ~StagedNode() override;

  node::Node* node() { return node_.get(); }  // nullptr: it could not start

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
  std::optional<SimulatedAllocator> allocator_;
  std::optional<server::Hub> hub_;
  std::unique_ptr<node::Node> node_;
};

}  // namespace coterie::trial
