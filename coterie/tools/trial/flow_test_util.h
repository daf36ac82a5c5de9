// Simulated clusters whose clients have sockets that hold little, and runs in which memory is short.
// Each run returns what went wrong, or nothing. tests/mutants repeats them with planted bugs.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/connection/testing/flow_control_client.h"
#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::trial {

// A whole node and its clients, whose bytes it takes and gives in its turns.
class FlowNode final : public world::Process {
 public:
  FlowNode(world::World& world, const node::NodeOptions& options, const server::Settings& settings)
      : world_(world), hub_(settings) {
    auto started = node::Node::start(world, options, hub_);
    COTERIE_ASSERT(started.has_value());
    node_ = *std::move(started);
    hub_.attach(node_->interfaces());
  }

  // REQUIRES: within a turn of the node
  server::PipelineClient& connect(const server::PipelineClient::Way& way, std::string pipeline) {
    clients_.push_back(std::make_unique<server::PipelineClient>(hub_, way, std::move(pipeline)));
    return *clients_.back();
  }
  const server::Hub& hub() const { return hub_; }
  node::Node& node() { return *node_; }

  void on_frame(NodeId from, Payload frame) override { node_->on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { node_->on_link(peer, change); }
  void on_slow_link(NodeId from) override { node_->on_slow_link(from); }
  void on_wake() override { node_->on_wake(); }
  void end_turn() override {
    bool moved = false;
    for (const auto& client : clients_) moved |= client->server_reads();
    hub_.turn(world_.now());
    node_->end_turn();
    for (const auto& client : clients_) moved |= client->server_sends();
    if (moved || hub_.has_work()) world_.want_turn();
  }

 private:
  world::World& world_;
  server::Hub hub_;
  std::unique_ptr<node::Node> node_;
  std::vector<std::unique_ptr<server::PipelineClient>> clients_;
};

// For ClusterSetup::host.
inline auto flow_nodes(const server::Settings& settings) {
  return [settings](world::World& world, const node::NodeOptions& options) {
    server::Settings own = settings;
    own.want_turn = [&world] { world.want_turn(); };
    auto process = std::make_unique<FlowNode>(world, options, own);
    node::Node* node = &process->node();
    return ClusterSetup::Host{std::move(process), node};
  };
}

struct FlowShape {
  uint64_t nodes = 3;
  uint64_t groups = 0;  // 0: not sharded
  uint64_t seed = 1;
  uint16_t feature_level = feature_level_known;

  std::string text() const {
    return fmt::format("{} nodes, {} groups, seed {}", nodes, groups, seed);
  }
};

class FlowRun : private NodeCluster {
 public:
  static constexpr uint64_t ceiling_bytes = 6u << 20, output_bytes = 8u << 20;

  // One client's pipeline, and the replies that it must get.
  struct Talk {
    uint64_t node = 1;
    std::string requests = {}, replies = {};

    void add(const std::vector<std::string>& words, std::string_view reply = "+OK\r\n") {
      requests += server::request(words);
      replies += reply;
    }
  };

  explicit FlowRun(const FlowShape& shape)
      : NodeCluster({.nodes = shape.nodes,
                     .seed = shape.seed,
                     .address = "host{}:1",
                     .limits =
                         [&](node::NodeOptions& all) {
                           all.replica.memory_ceiling = ceiling_bytes;
                           all.replica.feature_level = shape.feature_level;
                         },
                     .host = flow_nodes(small_buffers())}) {
    simulation.run_for(seconds(4));
    if (shape.groups == 0) return;
    post(1, [&](node::Node& node) { return node.shards()->change({.count = shape.groups}); });
    const auto settled = [&] { return health() && health()->settled(); };
    for (int i = 0; i < 60 && !settled(); ++i) simulation.run_for(seconds(1));
    COTERIE_ASSERT(settled());
  }

  // All at once. Each client writes before it reads, and moves `bytes_a_ms` at most.
  std::string hold(const std::vector<Talk>& talks, Duration patience,
                   size_t bytes_a_ms = 1u << 20) {
    std::vector<server::PipelineClient*> clients(talks.size());
    for (size_t i = 0; i < talks.size(); ++i) {
      simulation.poke(NodeId(talks[i].node), [&, i] {
        clients[i] = &at<FlowNode>(talks[i].node)
                          ->connect({bytes_a_ms, bytes_a_ms, 64u << 10}, talks[i].requests);
      });
    }
    simulation.run_until([&] { return std::ranges::count(clients, nullptr) == 0; }, patience);
    const uint64_t held_bytes_max = output_bytes * (talks.size() == 1 ? 1 : 2);
    size_t done = 0;
    for (Duration time; done < talks.size() && time < patience; time = time + milliseconds(1)) {
      done = 0;
      for (size_t i = 0; i < talks.size(); ++i) {
        if (clients[i]->client_works()) simulation.poke(NodeId(talks[i].node));
        if (clients[i]->gone()) return "a client is closed";
        if (at<FlowNode>(talks[i].node)->hub().clients().memory_bytes() > held_bytes_max)
          return "replies pile up";
        done += clients[i]->received.size() >= talks[i].replies.size() ? 1 : 0;
      }
      simulation.run_for(milliseconds(1));
    }
    for (size_t i = 0; i < talks.size(); ++i) {
      if (!talks[i].replies.starts_with(clients[i]->received))
        return server::same(clients[i]->received, talks[i].replies).message();
    }
    return done < talks.size() ? "it takes too long" : "";
  }

 private:
  static server::Settings small_buffers() {
    server::Settings settings;
    settings.limits.output = {.total_bytes_max = output_bytes, .window_bytes = output_bytes / 8};
    settings.limits.input.total_bytes_max = output_bytes / 2;
    settings.limits.pending_bytes_max = output_bytes / 4;
    return settings;
  }
};

// By offsets, a request adds far more than its own size.
enum class Growth : uint8_t { by_values, by_offsets, by_transactions };

// maxmemory is at the ceiling, and clients at all nodes write four times as much.
inline std::string writes_to_full_cache(const FlowShape& shape, Growth growth) {
  FlowRun run(shape);
  FlowRun::Talk setup;
  setup.add({"CONFIG", "SET", "maxmemory", std::to_string(FlowRun::ceiling_bytes),
             "maxmemory-policy", "allkeys-lru"});
  setup.add({"SET", "first", "1"});
  if (std::string wrong = run.hold({setup}, seconds(5)); !wrong.empty()) return wrong;
  std::vector<FlowRun::Talk> talks(60);
  for (size_t i = 0; i < 4 * talks.size(); ++i) {
    FlowRun::Talk& talk = talks[i % talks.size()];
    talk.node = 1 + i % shape.nodes;
    const std::string key = std::to_string(i);
    if (growth == Growth::by_values) {
      talk.add({"SET", key, std::string(100'000, 'v')});
    } else if (growth == Growth::by_offsets) {
      talk.add({"SETRANGE", key, "99999", "v"}, ":100000\r\n");
    } else {
      talk.add({"MULTI"});
      for (const char* part : {"a", "b"})
        talk.add({"SETRANGE", key + part, "49999", "v"}, "+QUEUED\r\n");
      talk.add({"EXEC"}, "*2\r\n:50000\r\n:50000\r\n");
    }
  }
  return run.hold(talks, seconds(5));
}

struct Readers {
  size_t clients = 1;
  size_t reads = 300;  // of each
  size_t keys = 8;
  bool writes_between = false;
};

// Slow clients of one node ask for several times as much as it may hold for them.
inline std::string large_reads(const FlowShape& shape, const Readers& readers) {
  const auto value = [](size_t key) { return std::string(100'000, static_cast<char>('a' + key)); };
  FlowRun run(shape);
  FlowRun::Talk setup{.node = 1 + shape.seed % shape.nodes};
  for (size_t key = 0; key < readers.keys; ++key)
    setup.add({"SET", std::to_string(key), value(key)});
  if (std::string wrong = run.hold({setup}, seconds(5)); !wrong.empty()) return wrong;
  std::vector<FlowRun::Talk> talks(readers.clients, {.node = setup.node});
  for (size_t i = 0; i < readers.clients * readers.reads; ++i) {
    FlowRun::Talk& talk = talks[i / readers.reads];
    const size_t key = i % readers.keys;
    talk.add({"GET", std::to_string(key)}, "$100000\r\n" + value(key) + "\r\n");
    if (readers.writes_between)
      talk.add({"INCR", fmt::format("n{}", i / readers.reads)},
               fmt::format(":{}\r\n", i % readers.reads + 1));
  }
  return run.hold(talks, seconds(60), 20'000 / readers.clients);
}

// The replies fit, but the requests behind them do not.
inline std::string long_pipeline_behind_large_reads(const FlowShape& shape) {
  const std::string value(100'000, 'v');
  FlowRun::Talk talk;
  talk.add({"SET", "key", value});
  for (int i = 0; i < 60; ++i) talk.add({"GET", "key"}, "$100000\r\n" + value + "\r\n");
  for (int i = 0; i < 100; ++i) talk.add({"SET", "key", value});
  return FlowRun(shape).hold({talk}, seconds(10), 64'000);
}

}  // namespace coterie::trial
