// See stage.h.
#include "coterie/tools/trial/side/stage/stage.h"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/side/stage/reply_patterns.h"

namespace coterie::trial {

namespace {

Stage::Words staged_words(std::string_view command) {
  const std::vector<std::string_view> words = words_of(command);
  return {words.begin(), words.end()};
}

}  // namespace

Stage::Stage(uint64_t seed, Duration patience)
    : patience_(patience),
      random_(seed),
      simulation_({.seed = seed, .link = {}, .disk = {}, .clock = {}, .turn = {}}) {
  state::reclaim_all();  // what earlier runs have left to be freed would give the nodes turns
  for (NodeId id(1); id.value <= 4; ++id.value) {
    node::NodeOptions& own = machines_[id].options;
    own.node = id;
    own.joins = id.value == 4;
    own.named[id] = own.peer_address = fmt::format("node-{}:7579", id);
    for (const NodeId founder : founders) {
      if (!own.joins) own.named[founder] = fmt::format("node-{}:7579", founder);
    }
    own.resp_address = fmt::format("node-{}:{}", id, 7'300 + id.value);
    own.log.segment_bytes = 64u << 10;
    own.log.reserve_bytes = store::reserve_for_segments(own.log.segment_bytes);
    simulation_.place_node(id, [this, id](world::World& world) {
      return std::make_unique<StagedNode>(simulation_, world, machine(id));
    });
    usual_[id].piece_bytes = draw_piece_bytes();
  }
}

void Stage::require(bool holds, std::string_view otherwise) {
  if (!holds && !broken_) broken_ = std::string(otherwise);
}

node::Node* Stage::running(NodeId node) {
  if (!simulation_.running(node)) return nullptr;
  return static_cast<StagedNode*>(simulation_.process(node))->node();
}

node::NodeStatus Stage::status(NodeId node) {
  return running(node) == nullptr ? node::NodeStatus() : running(node)->status();
}

const raft::Raft* Stage::raft_at(NodeId node) {
  const node::Replica* replica =
      running(node) == nullptr ? nullptr : node::inspect(&running(node)->control());
  return replica == nullptr ? nullptr : &replica->raft();
}

std::string Stage::standing() {
  std::string text;
  for (const NodeId node : simulation_.nodes()) {
    if (running(node) == nullptr) continue;
    const node::NodeStatus own = status(node);
    text += fmt::format("; node {}: {}, leader {}, last {}", node,
                        own.ready ? "ready" : "not ready", own.leader, own.last);
  }
  return text;
}

NodeId Stage::leader() {
  NodeId found(1);
  const auto leads = [&](NodeId node) {
    const raft::Raft* raft = raft_at(found = node);
    return raft != nullptr && raft->committed_in_term();
  };
  await([&] { return std::ranges::any_of(founders, leads); }, "nobody leads");
  return found;
}

void Stage::found(uint64_t count) {
  founded_ = count;
  for (const NodeId node : std::span(founders).first(count)) {
    std::erase_if(options(node).named, [&](const auto& one) { return one.first.value > count; });
    simulation_.start(node);
  }
  await_whole();
}

void Stage::await_whole() {
  const auto is_whole = [this](NodeId node) {
    const raft::Raft* raft = raft_at(node);
    return raft != nullptr && is_full_member(*raft, founded_) && status(node).ready;
  };
  await([&] { return std::ranges::all_of(std::span(founders).first(founded_), is_whole); },
        "not all nodes become ready");
}

void Stage::settle() {
  const auto is_known = [&](const node::MemberStatus& one) {
    return simulation_.running(one.node) == (one.connected && !one.silent) &&
           !one.resp_address.empty();
  };
  const auto has_settled = [&] {
    NodeId agreed;
    return std::ranges::all_of(simulation_.nodes(), [&](NodeId node) {
      if (!simulation_.running(node)) return true;
      const node::NodeStatus own = status(node);
      const auto& flags = machine(node).flags;
      const int level = flags.contains("feature-level") ? std::stoi(flags.at("feature-level"))
                                                        : feature_level_known;
      if (!agreed) agreed = own.leader;
      return own.ready && own.leader && own.leader == agreed &&
             own.feature_level.in_force >= level && std::ranges::all_of(own.members, is_known);
    });
  };
  await(has_settled, "the cluster does not settle");
  pass(milliseconds(50));
}

void Stage::restart(NodeId node, sim::CrashKind kind) {
  simulation_.crash(node, {.kind = kind});
  simulation_.start(node);
}

void Stage::shut_down(NodeId node) {
  simulation_.poke(
      node, [this, node] { running(node)->shut_down([this, node] { simulation_.crash(node); }); });
  await([&] { return !simulation_.running(node); }, "a node does not end");
}

void Stage::await_stop(NodeId node, std::string_view words_of_reason) {
  await([&] { return !simulation_.running(node); },
        fmt::format("node {} does not stop with `{}`", node, words_of_reason));
  const std::string reason = simulation_.stop_reason(node).value_or("");
  require(reason.contains(words_of_reason), fmt::format("node {} stops: {}", node, reason));
}

void Stage::pass(Duration time, const std::function<bool()>& ends_early) {
  const Instant end = simulation_.now() + time;
  simulation_.at(end, [] {});
  while (!(ends_early && ends_early()) && !broken_ && simulation_.now() < end &&
         simulation_.step()) {
    if (const auto reason = spinning_node(simulation_)) require(false, *reason);
  }
}

void Stage::await(const std::function<bool()>& holds, std::string_view otherwise) {
  for (const Instant end = simulation_.now() + patience_; !broken_ && !holds();
       pass(milliseconds(20))) {
    if (simulation_.now() > end) broken_ = std::string(otherwise) + standing();
  }
}

Stage::Socket Stage::connect(NodeId node, std::string remote) {
  auto socket = std::make_shared<StagedSocket>();
  socket->node = node;
  socket->remote = std::move(remote);
  socket->is_closed = !simulation_.poke(node);
  if (!socket->is_closed) machine(node).sockets.push_back(socket);
  return socket;
}

void Stage::write(StagedSocket& socket, std::string_view bytes) {
  socket.written += bytes;
  simulation_.poke(socket.node);
}

std::string Stage::receive(StagedSocket& socket, std::optional<Duration> patience) {
  std::optional<std::string> got;
  pass(patience.value_or(patience_), [&] {
    socket.parser.feed(std::exchange(socket.received, {}));
    const auto value = socket.parser.next();
    require(value.has_value(), "a reply is malformed");
    if (value && *value) got = describe(**value);
    return got || socket.is_closed;
  });
  return got.value_or(socket.is_closed ? "closed" : "nothing");
}

Stage::Socket Stage::send(NodeId node, const Words& words) {
  Socket socket = connect(node);
  socket->piece_bytes = draw_piece_bytes();
  write(*socket, encode_request(words));
  return socket;
}

Stage::Socket Stage::send(NodeId node, std::string_view command) {
  return send(node, staged_words(command));
}

std::string Stage::ask(NodeId node, const Words& words) {
  auto& [piece_bytes, socket] = usual_.at(node);
  if (socket == nullptr || socket->is_closed) socket = connect(node);
  socket->piece_bytes = piece_bytes;
  write(*socket, encode_request(words));
  std::string got = receive(*socket);
  require(got != "nothing", fmt::format("{} at node {} gets no answer", words.at(0), node));
  return got;
}

std::string Stage::ask(NodeId node, std::string_view command) {
  return ask(node, staged_words(command));
}

void Stage::expect(NodeId node, std::string_view command, std::string_view pattern) {
  const std::string shown = ask(node, command);
  require(ReplyPatterns().matches(pattern, shown),
          fmt::format("`{:.100}` at node {} gets {:.400} instead of {:.400}", command, node, shown,
                      pattern));
}

void Stage::insist(NodeId node, std::string_view command, std::string_view pattern) {
  const Instant end = simulation_.now() + patience_;
  for (; !broken_ && simulation_.now() < end; pass(milliseconds(100))) {
    if (ReplyPatterns().matches(pattern, ask(node, command))) return;
  }
  expect(node, command, pattern);
}

}  // namespace coterie::trial
