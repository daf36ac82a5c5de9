// A simulated cluster whose links can be narrowed and cut, and which counts what they carry.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/host/testing/node_test_util.h"
#include "coterie/server/node/messages/shard_health.h"

namespace coterie::node::testing {

class LinkedNodes {
 public:
  using Words = std::vector<std::string>;
  using Answer = std::function<std::string()>;  // empty: none has come yet
  static constexpr const char* ok = "+OK\r\n";

  // Node 1 leads. `adjust` is called at each start of a node.
  explicit LinkedNodes(std::function<void(NodeOptions&)> adjust = {}, uint64_t seed = 1)
      : adjust_(std::move(adjust)), simulation(NodeCluster::seeded(seed)) {
    state::reclaim_all();
    simulation.on_frame([this](NodeId, const std::vector<Payload>& parts) {
      for (const Payload& part : parts) sent_bytes += part.size();
    });
    for (uint64_t id = 1; id <= 3; ++id) add(id);
    simulation.run_for(seconds(3));
    for (uint64_t id = 2; id <= 3; ++id)
      simulation.poke(NodeId(id), [this, id] { node(id).transfer_leadership(NodeId(1)); });
    simulation.run_for(seconds(1));
    EXPECT_EQ(node(1).leader(), NodeId(1));
  }

  // Nodes above 3 wait to be made members.
  void add(uint64_t id) {
    simulation.add_node(NodeId(id), [this, id](world::World& world) {
      NodeOptions options;
      options.node = NodeId(id);
      options.joins = id > 3;
      options.asks_for_detours = true;
      options.log.segment_bytes = 256u << 10;
      for (uint64_t named = id > 3 ? id : 1; named <= std::max<uint64_t>(id, 3); ++named)
        options.named[NodeId(named)] = "host" + std::to_string(named) + ":1";
      if (adjust_) adjust_(options);
      return std::make_unique<TestNode>(world, options);
    });
  }
  void shard(uint32_t groups, std::optional<uint8_t> copies = {}) {
    await(ask(
        1, [&](Node& one) { return one.shards()->change({.count = groups, .copies = copies}); }));
    simulation.run_for(seconds(8));
    const auto health = node(1).shards()->health();
    EXPECT_TRUE(health && health->settled());
  }
  // All links of one node, or all of them.
  void narrow(uint64_t bytes_per_second, uint64_t of = 0, Duration round_trip = milliseconds(40)) {
    sim::LinkOptions options;
    options.delay = sim::Delay::constant(round_trip / 2);
    options.bytes_per_second = bytes_per_second;
    for (const NodeId from : simulation.nodes()) {
      for (const NodeId to : simulation.nodes()) {
        if (from != to && (of == 0 || from.value == of || to.value == of))
          simulation.link(from, to).set_options(options);
      }
    }
  }
  void cut(uint64_t one, uint64_t other) {
    simulation.block(NodeId(one), NodeId(other));
    simulation.block(NodeId(other), NodeId(one));
  }

  Answer ask(uint64_t id, const std::function<Ticket(Node&)>& request) {
    Ticket ticket = 0;
    simulation.poke(NodeId(id), [&] { ticket = request(node(id)); });
    until([&] { return ticket != 0; });
    return [this, id, ticket] { return process(id).replies[ticket]; };
  }
  // Each on a connection of its own.
  Answer send(uint64_t id, const Words& words) {
    return ask(id, [&](Node& one) {
      const state::CommandDefinition& command = *state::find_command(words[0]);
      const std::vector<std::string_view> args(words.begin() + 1, words.end());
      return command.kind == state::CommandClass::read
                 ? one.router().read({++connections_}, command, 0, args, false, {})
                 : one.router().write({++connections_}, command, 0, args, {});
    });
  }
  std::string await(const Answer& answer) {
    until([&] { return !answer().empty(); });
    return answer();
  }
  std::string run(uint64_t id, const Words& words) { return await(send(id, words)); }
  // So many writes of 20 kB at node 1. Returns the last reply, or the first error.
  std::string fill(int writes) {
    std::string reply = ok;
    for (int i = 0; i < writes && reply == ok; ++i)
      reply = run(1, {"set", "filler", std::string(20'000, 'x')});
    return reply;
  }

  bool until(const std::function<bool()>& holds) {
    return simulation.run_until(holds, seconds(60));
  }
  TestNode& process(uint64_t id) { return *static_cast<TestNode*>(simulation.process(NodeId(id))); }
  Node& node(uint64_t id) { return process(id).whole_node(); }
  const raft::Raft& machine(uint64_t id) { return process(id).replica()->raft(); }
  int64_t lines_with(std::string_view text) {
    return std::ranges::count_if(simulation.log_lines(), [&](const sim::LogLine& line) {
      return line.text.find(text) != std::string::npos;
    });
  }
  int64_t elections() { return lines_with("stands for election"); }

  uint64_t sent_bytes = 0;

 private:
  std::function<void(NodeOptions&)> adjust_;
  uint64_t connections_ = 0;

 public:
  sim::Simulation simulation;  // last, because its nodes use the rest
};

}  // namespace coterie::node::testing
