// See test_node.h.
#include "coterie/server/host/testing/test_node.h"

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie {

const state::CommandDefinition& CommandWords::definition() const {
  const state::CommandDefinition* found =
      words[0].starts_with('#')
          ? state::command_by_number(static_cast<uint16_t>(std::stoi(words[0].substr(1))))
          : state::command_table().find(std::vector<std::string_view>(words.begin(), words.end()));
  COTERIE_ASSERT(found != nullptr);
  return *found;
}

std::vector<std::string_view> CommandWords::args() const {
  return {words.begin() + (words[0].starts_with('#') ? 1 : definition().name_words), words.end()};
}

std::string numbered(uint16_t command) { return "#" + std::to_string(command); }

TestNode::TestNode(world::World& world, const node::NodeOptions& options) : world_(world) {
  auto started = node::Node::start(world, options, *this);
  if (started) {
    node_ = *std::move(started);
  } else {
    world.stop(started.error().message);
  }
}

node::Ticket TestNode::write(const CommandWords& command) {
  return node_->control().write(command.definition(), 0, command.args());
}

node::Ticket TestNode::read(const CommandWords& command, bool stale) {
  return node_->control().read(command.definition(), 0, command.args(), stale);
}

node::Ticket TestNode::write(uint64_t connection, const CommandWords& command, Then then) {
  const node::Ticket ticket =
      node_->router().write({connection}, command.definition(), 0, command.args(), {});
  if (!then) return ticket;
  waiting_[ticket] = std::move(then);
  world_.want_turn();
  return ticket;
}

node::Ticket TestNode::read(uint64_t connection, const CommandWords& command, bool stale) {
  return node_->router().read({connection}, command.definition(), 0, command.args(), stale, {});
}

void TestNode::on_reply(node::Ticket ticket, Reply reply) {
  if (const auto waiter = waiting_.extract(ticket)) {
    answered_.emplace_back(std::move(waiter.mapped()), reply.text());
    world_.want_turn();
  } else {
    replies[ticket] = reply.text();
  }
}

void TestNode::on_frame(NodeId from, Payload frame) {
  if (node_) node_->on_frame(from, std::move(frame));
}

void TestNode::on_link(NodeId peer, world::LinkChange change) {
  if (node_) node_->on_link(peer, change);
}

void TestNode::on_slow_link(NodeId from) {
  if (node_) node_->on_slow_link(from);
}

void TestNode::end_turn() {
  for (const auto& [then, reply] : std::exchange(answered_, {})) then(reply);
  if (node_) node_->end_turn();
}

}  // namespace coterie
