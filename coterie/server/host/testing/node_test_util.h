// Helpers for tests of whole nodes: a cluster of them in a simulated world, and a world that stands
// still but for its disk.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/coverage_count.h"
#include "coterie/server/host/node.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::node::testing {

// A node and what its clients heard.
class TestNode final : public world::Process, public ClientSink {
 public:
  TestNode(world::World& world, const NodeOptions& options) {
    auto started = Node::start(world, options, *this);
    if (started) {
      node_ = *std::move(started);
    } else {
      world.stop(started.error().message);
    }
  }

  ControlGroup* node() { return node_ ? &node_->control() : nullptr; }
  Node& whole_node() { return *node_; }
  const Replica* replica() const { return node_ ? inspect(node_->control()) : nullptr; }
  std::map<Ticket, std::string> replies;
  state::Activity activity;

  state::Activity* key_activity() override { return &activity; }
  void on_reply(Ticket ticket, Reply reply) override { replies[ticket] = reply.text(); }
  void on_published(const Payload&, const Payload&) override {}
  void on_frame(NodeId from, Payload frame) override {
    if (node_) node_->on_frame(from, std::move(frame));
  }
  void on_link(NodeId peer, world::LinkChange change) override {
    if (node_) node_->on_link(peer, change);
  }
  void on_slow_link(NodeId from) override {
    if (node_) node_->on_slow_link(from);
  }
  void on_wake() override {}
  void end_turn() override {
    if (node_) node_->end_turn();
  }

 private:
  std::unique_ptr<Node> node_;
};

// Nodes 1 .. n of one cluster, with small limits.
class NodeCluster {
 public:
  explicit NodeCluster(uint64_t nodes, uint64_t seed = 1) : simulation(seeded(seed)) {
    state::reclaim_all();  // what earlier tests have left to be freed would cause extra turns
    options.log.segment_bytes = 64u << 10;
    options.replica.snapshot_log_bytes = 32u << 10;
    options.replica.keep_log_bytes = 4u << 10;
    for (uint64_t id = 1; id <= nodes; ++id) {
      options.named[NodeId(id)] = "node" + std::to_string(id);
    }
    for (const auto& [id, address] : options.named) {
      simulation.add_node(id, [this, id = id](world::World& world) {
        NodeOptions own = options;
        own.node = id;
        return std::make_unique<TestNode>(world, own);
      });
    }
  }

  TestNode* at(uint64_t id) { return static_cast<TestNode*>(simulation.process(NodeId(id))); }
  const Replica* replica(uint64_t id) {
    const TestNode* node = at(id);
    return node == nullptr ? nullptr : node->replica();
  }
  sim::SimDisk& disk(uint64_t id) { return simulation.disk(NodeId(id)); }

  uint64_t leader() {
    for (const auto& [id, address] : options.named) {
      const Replica* of = replica(id.value);
      if (of != nullptr && of->raft().role() == raft::Role::leader) return id.value;
    }
    return 0;
  }
  bool run_until(const std::function<bool()>& condition, Duration at_most = seconds(30)) {
    return simulation.run_until(condition, at_most);
  }
  // A command through that node, by way of the log; its reply, or none.
  std::optional<std::string> ask(uint64_t through, const std::string& command,
                                 const std::vector<std::string_view>& args) {
    std::optional<Ticket> ticket;
    const bool poked = simulation.poke(NodeId(through), [&] {
      ticket = at(through)->node()->write(*state::find_command(command), 0, args);
    });
    const auto answered = [&] {
      return ticket && at(through) != nullptr && at(through)->replies.contains(*ticket);
    };
    if (!poked || !run_until(answered)) return {};
    return at(through)->replies[*ticket];
  }
  // SET through that node, until it is answered.
  ::testing::AssertionResult set(uint64_t through, const std::string& key,
                                 const std::string& value) {
    const auto reply = ask(through, "set", {key, value});
    if (reply == "+OK\r\n") return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << reply.value_or("no answer") << " from node " << through;
  }
  // Enough of it to make snapshots: their indexes rise past `count` entries.
  void fill(uint64_t through, int count, const std::string& prefix = "key") {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(set(through, prefix + std::to_string(i % 50), std::string(2'000, 'x')));
    }
  }
  // Stops it as SIGTERM does; the power of its machine goes when the process has ended.
  ::testing::AssertionResult stop(uint64_t id) {
    simulation.poke(NodeId(id), [this, id] {
      at(id)->node()->shut_down([this, id] { simulation.crash(NodeId(id)); });
    });
    if (!run_until([&] { return !simulation.running(NodeId(id)); }, seconds(5)))
      return ::testing::AssertionFailure() << "node " << id << " does not end";
    const auto reason = simulation.stop_reason(NodeId(id));
    if (!reason) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "node " << id << " stopped by itself: " << *reason;
  }
  // All nodes are full members and have applied the same.
  bool whole() {
    for (const auto& [id, address] : options.named) {
      const Replica* of = replica(id.value);
      if (of == nullptr || !of->raft().may_vote() ||
          of->raft().membership().voters() != options.named.size())
        return false;
    }
    return leader() != 0 && agree();
  }
  // All running nodes have applied the same, and it is the same.
  bool agree() {
    std::optional<std::pair<Index, uint64_t>> first;
    for (const auto& [id, address] : options.named) {
      if (!simulation.running(id)) continue;
      const Replica* of = replica(id.value);
      if (of == nullptr) return false;
      const std::pair is{of->state().applied(), of->state().digest()};
      if (!first) first = is;
      if (*first != is) return false;
    }
    return first.has_value();
  }

  static sim::SimOptions seeded(uint64_t seed) {
    sim::SimOptions seeded_options;
    seeded_options.seed = seed;
    return seeded_options;
  }

  NodeOptions options;
  sim::Simulation simulation;
};

// One node's world in which nothing moves but the disk, when it is told to.
class StillWorld final : public world::World, public world::Network {
 public:
  explicit StillWorld(sim::SimDisk& disk) : disk_(disk) {}

  Now now() const override { return {now_, WallTime{now_.ns / 1'000'000}}; }
  uint64_t entropy() override { return ++entropy_; }
  world::Disk& disk() override { return disk_; }
  world::Network& network() override { return *this; }
  void wake_at(Instant) override {}
  void want_turn() override {}
  void log(world::LogLevel, std::string_view line) override { lines.emplace_back(line); }
  void stop(std::string_view reason) override { stopped = reason; }
  void send(NodeId, std::vector<Payload> parts) override {
    PayloadBuilder frame;
    for (const Payload& part : parts) frame.append(part.view());
    sent.push_back(frame.take());
  }
  bool connected(NodeId) const override { return false; }
  uint64_t queued_bytes(NodeId) const override { return 0; }

  void pass(Duration time) { now_ = now_ + time; }

  std::vector<Payload> sent;
  std::vector<std::string> lines;
  std::optional<std::string> stopped;

 private:
  sim::SimDisk& disk_;
  Instant now_{0};
  uint64_t entropy_ = 100;
};

}  // namespace coterie::node::testing
