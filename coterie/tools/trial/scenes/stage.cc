// See stage.h.
#include "coterie/tools/trial/scenes/stage.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::trial {

Stage::Stage(uint64_t seed)
    : simulation_({.seed = seed, .link = {}, .disk = {}, .clock = {}, .turn = {}}) {}

void Stage::found(uint64_t nodes) {
  node::NodeOptions options;
  options.log.segment_bytes = 64u << 10;
  options.log.reserve_bytes = store::reserve_for_segments(options.log.segment_bytes);
  for (uint64_t i = 1; i <= nodes; ++i) options.named[NodeId(i)] = fmt::format("node-{}:7579", i);
  for (uint64_t i = 1; i <= nodes; ++i) {
    options.node = NodeId(i);
    options.resp_address = fmt::format("node-{}:{}", i, 7'300 + i);
    simulation_.add_node(options.node, [this, options](world::World& world) {
      return std::make_unique<StagedNode>(simulation_, world, options, machine(options.node));
    });
  }
}

const server::Hub& Stage::hub(NodeId node) {
  return static_cast<StagedNode*>(simulation_.process(node))->hub();
}

NodeId Stage::leader() {
  for (const NodeId node : simulation_.nodes()) {
    if (simulation_.running(node)) return hub(node).view().leader();
  }
  return {};
}

bool Stage::settle() {
  const auto has_settled = [&](NodeId node) {
    if (!simulation_.running(node)) return true;
    const node::NodeStatus status = hub(node).view().status();
    const uint16_t level = hub(node).settings().feature_level_max;
    const auto is_known = [&](const node::MemberStatus& one) {
      return simulation_.running(one.node) == (one.connected && !one.silent) &&
             !one.resp_address.empty();
    };
    return status.ready && status.leader && status.leader == leader() &&
           status.feature_level.in_force >= (level == 0 ? feature_level_known : level) &&
           std::ranges::all_of(status.members, is_known);
  };
  constexpr Duration interval = milliseconds(50);
  for (Duration waited; waited < stage_patience; waited = waited + interval) {
    const bool settled = std::ranges::all_of(simulation_.nodes(), has_settled);
    simulation_.run_for(interval);
    if (settled) return true;
  }
  return false;
}

std::shared_ptr<StagedSocket> Stage::connect(NodeId node, std::string remote,
                                             server::SocketFacts facts) {
  auto socket = std::make_shared<StagedSocket>();
  socket->node = node;
  socket->remote = std::move(remote);
  socket->facts = std::move(facts);
  socket->is_closed = !simulation_.poke(node);
  if (!socket->is_closed) machine(node).sockets.push_back(socket);
  await([&] { return socket->is_closed || socket->connection != nullptr; });
  return socket;
}

void Stage::write(StagedSocket& socket, std::string_view bytes) {
  socket.written += bytes;
  simulation_.poke(socket.node);
}

std::string encode_request(const std::vector<std::string>& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

}  // namespace coterie::trial
