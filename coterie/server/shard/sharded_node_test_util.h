// A simulated cluster of whole nodes, for tests. They talk to node 1, which must be up then.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/host/node.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::shard::testing {

class ShardedProcess final : public world::Process, public node::ClientSink {
 public:
  using Then = std::function<void(const std::string&)>;

  ShardedProcess(world::World& world, const node::NodeOptions& options)
      : node(*node::Node::start(world, options, *this)), world_(world) {}

  void write(uint64_t connection, const std::vector<std::string>& words, Then then) {
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    waiting[node->router().write({connection}, *state::find_command(words[0]), 0, args, {})] =
        std::move(then);
    world_.want_turn();
  }
  void on_reply(node::Ticket ticket, Reply reply) override {
    answered_.emplace_back(ticket, reply.text());
    world_.want_turn();
  }
  state::LongScripts* long_scripts() override { return &scripts; }
  void on_published(const Payload&, const Payload&) override {}
  void on_frame(NodeId from, Payload frame) override { node->on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { node->on_link(peer, change); }
  void on_slow_link(NodeId from) override { node->on_slow_link(from); }
  void on_wake() override {}
  void end_turn() override {
    for (const auto& [ticket, reply] : std::exchange(answered_, {})) {
      if (const auto entry = waiting.extract(ticket)) entry.mapped()(reply);
    }
    node->end_turn();
  }

  state::LongScripts scripts;
  std::map<node::Ticket, Then> waiting;
  std::unique_ptr<node::Node> node;

 private:
  world::World& world_;
  std::vector<std::pair<node::Ticket, std::string>> answered_;
};

class ShardedProcesses {
 public:
  using Ask = std::function<node::Ticket(node::Node&)>;

  ShardedProcesses(uint64_t count, uint64_t seed, node::Allocator* allocator = nullptr,
                   const std::function<void(node::NodeOptions&)>& adjust = {})
      : simulation(seeded(seed)) {
    state::reclaim_all();
    options_.allocator = allocator;
    options_.replica.snapshot_step_bytes_max = 2u << 10;
    options_.replica.request_timeout = seconds(3);
    if (adjust) adjust(options_);
    for (uint64_t id = 1; id <= count; ++id)
      options_.named[NodeId(id)] = "host" + std::to_string(id) + ":1";
    for (const auto& [id, address] : options_.named) {
      simulation.add_node(id, [this, id = id](world::World& world) {
        node::NodeOptions own = options_;
        own.node = id;
        own.replica.raft.witness &=
            id == options_.named.rbegin()->first;  // only the last can be one
        return std::make_unique<ShardedProcess>(world, own);
      });
    }
    EXPECT_TRUE(until([&] { return at(1).node->status().ready; }));
    EXPECT_EQ(run({"set", "first", "value"}), "+OK\r\n");
    simulation.run_for(seconds(2));
  }

  node::NodeOptions& options() { return options_; }  // for the next starts
  ShardedProcess& at(uint64_t id) {
    return *static_cast<ShardedProcess*>(simulation.process(NodeId(id)));
  }
  std::shared_ptr<const node::ShardHealth> health() { return at(1).node->shards()->health(); }
  bool until(const std::function<bool()>& holds) {
    return simulation.run_until(holds, seconds(90));
  }

  std::string await(const Ask& ask) {
    const auto reply = std::make_shared<std::string>();
    simulation.poke(NodeId(1), [this, ask, reply] {
      at(1).waiting[ask(*at(1).node)] = [reply](const std::string& text) { *reply = text; };
    });
    until([&] { return !reply->empty(); });
    return *reply;
  }
  std::string run(const std::vector<std::string>& words) {
    return await([&](node::Node& node) {
      const std::vector<std::string_view> args(words.begin() + 1, words.end());
      return node.router().write({1}, *state::find_command(words[0]), 0, args, {});
    });
  }
  void change(const node::ShardChange& change) {
    const std::string plan = await([&](auto& node) { return node.shards()->change(change); });
    EXPECT_TRUE(plan.starts_with("$")) << plan;
  }
  bool settles() {
    for (int i = 0; i < 600 && !(health() && health()->settled()); ++i)
      simulation.run_for(milliseconds(100));
    return health() && health()->settled();
  }

 private:
  static sim::SimOptions seeded(uint64_t seed) {
    sim::SimOptions options;
    options.seed = seed;
    return options;
  }

  node::NodeOptions options_;

 public:
  sim::Simulation simulation;  // last, because its nodes use the options
};

}  // namespace coterie::shard::testing
