// See stage.h.
#include "coterie/tools/trial/side/stage.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial {

namespace {

constexpr Duration stage_patience = seconds(30);
constexpr uint32_t staged_client = 1'400;

sim::SimOptions staged_world(uint64_t seed) {
  sim::SimOptions options;
  options.seed = seed;
  return options;
}

Stage::Words staged_words(std::string_view command) {
  const std::vector<std::string_view> words = words_of(command);
  return {words.begin(), words.end()};
}

}  // namespace

Stage::Stage(uint64_t seed) : random_(seed), simulation_(staged_world(seed)) {
  for (NodeId id(1); id.value <= 4; ++id.value) {
    node::NodeOptions& own = options_[id];
    own.node = id;
    own.joins = id.value == 4;
    own.named[id] = own.peer_address = fmt::format("node-{}:7579", id);
    for (const NodeId founder : founders) {
      if (!own.joins) own.named[founder] = fmt::format("node-{}:7579", founder);
    }
    own.resp_address = fmt::format("node-{}:7379", id);
    own.log.segment_bytes = 64u << 10;
    own.log.reserve_bytes = store::reserve_for_segments(own.log.segment_bytes);
    simulation_.place_node(id, [this, &own](world::World& world) {
      return std::make_unique<ServedNode>(world, own, server::ConnectionLimits(), false,
                                          own.node == governed_);
    });
    usual_.try_emplace(id, simulation_, staged_client, std::vector{id}, random_.next());
  }
}

void Stage::require(bool holds, std::string_view otherwise) {
  if (!holds && !broken_) broken_ = std::string(otherwise);
}

node::NodeStatus Stage::status(NodeId node) {
  const ServedNode* served = served_at(simulation_, node);
  return served == nullptr ? node::NodeStatus() : served->sharded()->status();
}

NodeId Stage::leader() {
  NodeId found(1);
  const auto leads = [&](NodeId node) {
    const raft::Raft* raft = raft_of(simulation_, found = node);
    return raft != nullptr && raft->committed_in_term();
  };
  await([&] { return std::ranges::any_of(founders, leads); }, "nobody leads");
  return found;
}

void Stage::found() {
  for (const NodeId node : founders) simulation_.start(node);
  await_whole();
}

void Stage::await_whole() {
  const auto is_whole = [this](NodeId node) {
    const raft::Raft* raft = raft_of(simulation_, node);
    return raft != nullptr && is_full_member(*raft, 3) && status(node).ready;
  };
  await([&] { return std::ranges::all_of(founders, is_whole); }, "not all nodes become ready");
}

void Stage::restart(NodeId node, sim::CrashKind kind) {
  simulation_.crash(node, {.kind = kind});
  simulation_.start(node);
}

void Stage::shut_down(NodeId node) {
  simulation_.poke(node, [this, node] {
    served_at(simulation_, node)->sharded()->shut_down([this, node] { simulation_.crash(node); });
  });
  await([&] { return !simulation_.running(node); }, "a node does not end");
}

void Stage::await_stop(NodeId node, std::string_view words_of_reason) {
  await([&] { return !simulation_.running(node); },
        fmt::format("node {} does not stop with `{}`", node, words_of_reason));
  const std::string reason = simulation_.stop_reason(node).value_or("");
  require(reason.contains(words_of_reason), fmt::format("node {} stops: {}", node, reason));
}

void Stage::pass(Duration time) {
  const Instant end = simulation_.now() + time;
  simulation_.at(end, [] {});
  while (!broken_ && simulation_.now() < end && simulation_.step()) {
    if (const auto reason = spinning_node(simulation_)) require(false, *reason);
  }
}

void Stage::await(const std::function<bool()>& holds, std::string_view otherwise) {
  for (const Instant end = simulation_.now() + stage_patience; !broken_ && !holds();
       pass(milliseconds(20))) {
    if (simulation_.now() > end)
      broken_ = std::string(otherwise) + standing(simulation_, simulation_.nodes());
  }
}

Stage::Reply Stage::send_on(SimClient& client, const Words& words) {
  const auto shown = std::make_shared<std::string>();
  client.command({{}, {}, words, stage_patience * 10}, [shown](const workload::Answer& answer) {
    *shown = answer.value ? describe(*answer.value) : "closed";
  });
  return shown;
}

Stage::Reply Stage::send(NodeId node, const Words& words) {
  return send_on(
      further_.emplace_back(simulation_, staged_client, std::vector{node}, random_.next()), words);
}

Stage::Reply Stage::send(NodeId node, std::string_view command) {
  return send(node, staged_words(command));
}

std::string Stage::reply(const Reply& to_come) {
  if (!broken_) simulation_.run_until([&] { return !to_come->empty(); }, stage_patience);
  return to_come->empty() ? "no answer" : *to_come;
}

std::string Stage::ask(NodeId node, const Words& words) {
  return reply(send_on(usual_.at(node), words));
}

std::string Stage::ask(NodeId node, std::string_view command) {
  return ask(node, staged_words(command));
}

void Stage::expect(NodeId node, std::string_view command, std::string_view pattern) {
  const std::string shown = ask(node, command);
  require(matches_pattern(pattern, shown),
          fmt::format("`{:.100}` at node {} gets {:.400} instead of {:.400}", command, node, shown,
                      pattern));
}

void Stage::insist(NodeId node, std::string_view command, std::string_view pattern) {
  const Instant end = simulation_.now() + stage_patience;
  for (; !broken_ && simulation_.now() < end; pass(milliseconds(100))) {
    if (matches_pattern(pattern, ask(node, command))) return;
  }
  expect(node, command, pattern);
}

}  // namespace coterie::trial
