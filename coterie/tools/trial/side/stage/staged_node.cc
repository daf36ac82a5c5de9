// See staged_node.h.
#include "coterie/tools/trial/side/stage/staged_node.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/tools/trial/side/stage/staged_flags.h"
#include "coterie/tools/trial/side/stage/staged_services.h"

namespace coterie::trial {

namespace {

// The ACL file and the configuration file, of which only the changed parameters are told.
void give_staged_files(StagedMachine& machine, server::Settings& settings) {
  server::AclFile& file = settings.acl_file;
  if (!file.path.empty()) {
    file.text_at_start = machine.acl_file;
    file.read = [&machine]() -> Result<std::string> { return machine.acl_file; };
  }
  file.write = [&machine](std::string_view text) -> Result<void> {
    machine.acl_file = text;
    machine.told += fmt::format("saved {}; ", text);
    return {};
  };
  if (!machine.flags.contains("config-file")) return;
  settings.config = [] { return server::ConfigTable{{"port", "7379"}, {"tls-port", "0"}}; };
  settings.rewrite_file = [&machine](const auto& values) -> Result<void> {
    for (const server::ParameterValue& one : values) {
      if (!one.is_default) machine.told += fmt::format("{} {}; ", one.name, one.text);
    }
    return {};
  };
}

}  // namespace

StagedNode::StagedNode(sim::Simulation& simulation, world::World& world, StagedMachine& machine)
    : simulation_(simulation),
      world_(world),
      machine_(machine),
      self_(machine.options.node),
      services_(std::make_unique<StagedServices>(machine.told)),
      protections_(self_) {
  const auto& flags = machine.flags;
  if (flags.contains("command-us")) reading_time_ = microseconds(std::stoi(flags.at("command-us")));
  server::Settings settings;
  node::NodeOptions options = machine.options;
  apply_staged_flags(flags, settings, options);
  give_staged_files(machine, settings);
  settings.guards_start = true;
  settings.listen = options.resp_address;
  settings.process = this;
  if (flags.contains("audit")) settings.audit = services_.get();
  if (flags.contains("tokens")) settings.tokens = services_.get();
  if (flags.contains("protections")) settings.protections = &protections_;
  if (flags.contains("governor")) options.allocator = &allocator_.emplace(world);
  settings.want_turn = [&world] { world.want_turn(); };
  settings.warn = [&machine](const std::string& line) { machine.told += line + "; "; };
  hub_.emplace(std::move(settings));
  auto started = node::Node::start(world, options, *hub_);
  machine.start_error = started ? "" : started.error().message;
  if (!started) {
    world.stop(machine.start_error);
    return;
  }
  node_ = *std::move(started);
  hub_->attach(node_->interfaces());
  turns_.emplace(world, *hub_, *node_, self_, state::SettingValues());
}

StagedNode::~StagedNode() {
  for (const auto& socket : std::exchange(machine_.sockets, {})) {
    if (socket->connection != nullptr) socket->connection->on_disconnect();
    socket->connection.reset();
    socket->is_closed = true;
  }
}

Instant StagedNode::monotonic() const {
  ahead_ = ahead_ + reading_time_;
  return world_.now().monotonic + ahead_;
}

void StagedNode::want_turn_at(Instant when) {
  if (std::exchange(wanted_turn_, when) == when) return;
  simulation_.after(std::max(when - world_.now().monotonic, Duration()),
                    [&simulation = simulation_, self = self_] { simulation.poke(self); });
}

void StagedNode::sleep(Duration duration) {
  machine_.told += fmt::format("slept {} ms; ", duration.ms());
}

bool StagedNode::shut_down(bool at_once) {
  machine_.told += at_once ? "stops at once; " : "stops; ";
  return true;
}

void StagedNode::end_turn() {
  if (!turns_) return;
  ahead_ = {};
  for (const auto& socket : machine_.sockets) read_from(*socket);
  if (hub_->settings().protections != nullptr) compare_protections();
  turns_->end_turn();
  for (const auto& socket : machine_.sockets) write_to(*socket);
  std::erase_if(machine_.sockets, [&](const auto& socket) {
    if (!socket->is_closed) return false;
    socket->connection->on_disconnect();
    socket->connection.reset();
    world_.want_turn();
    return true;
  });
  turns_->after_replies();
}

void StagedNode::read_from(StagedSocket& socket) {
  if (socket.connection == nullptr) socket.connection = hub_->accept(socket.remote, socket);
  server::Connection& connection = *socket.connection;
  if (!socket.is_read || connection.closed() || socket.has_ended_input) return;
  if (!socket.written.empty()) {
    const std::string bytes =
        socket.written.substr(0, std::min(socket.piece_bytes, connection.input_bytes_wanted()));
    socket.written.erase(0, bytes.size());
    socket.touch();
    connection.on_bytes(bytes);
  } else if (socket.ends_input) {
    socket.has_ended_input = true;
    socket.touch();
    connection.on_end_of_input();
  }
}

// As in the server, only a connection that has been touched is looked at.
void StagedNode::write_to(StagedSocket& socket) {
  server::Connection& connection = *socket.connection;
  const bool drains = socket.reads && !socket.unsent.empty();
  if (socket.has_left) socket.is_closed = true;
  if (!std::exchange(socket.is_touched, false) && !drains) return;
  while (!connection.cut_off()) {
    if (socket.reads && !socket.unsent.empty()) {
      socket.received += std::exchange(socket.unsent, {});
      connection.on_sent();
    }
    if (!socket.unsent.empty()) break;
    for (const Payload& piece : std::exchange(connection.output(), {}))
      socket.unsent += piece.view();
    if (socket.unsent.empty()) break;
  }
  socket.is_closed |= connection.cut_off() || (connection.closed() && socket.unsent.empty());
  socket.is_read = connection.wants_input();
  if (socket.is_read && (!socket.written.empty() || socket.ends_input != socket.has_ended_input))
    world_.want_turn();
}

void StagedNode::compare_protections() {
  using enum server::Safeguard;
  const server::Settings& settings = hub_->settings();
  protections_.set_own(
      {{login, !settings.password.empty()}, {audit_log, settings.audit != nullptr}});
  if (protections_.awaits_answers() || world_.now().monotonic < compare_at_) return;
  compare_at_ = world_.now().monotonic + milliseconds(200);
  std::vector<NodeId> reachable;
  for (const node::MemberStatus& member : hub_->view().status().members) {
    if (member.connected && !member.silent) reachable.push_back(member.node);
  }
  protections_.keep_only(reachable);
  // Only one asks, so that it must learn from the answers, and the others from its question.
  if (self_ != NodeId(1)) return;
  protections_.asked(hub_->administration().ask_others(protections_.question(), seconds(1)));
  for (const auto& [node, lacking] : server::protection_gaps(protections_.all())) {
    machine_.told += fmt::format("node {} {}. {}; ", node, server::gap_text(lacking),
                                 server::gap_advice(lacking));
  }
}

}  // namespace coterie::trial
