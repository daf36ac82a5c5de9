// See migration.h.
#include "coterie/course/labs/17-ring/migration.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <fmt/format.h>

#include "coterie/client/balance/ring.h"
#include "coterie/course/algorithms/placement/shard_server.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/17-ring/schemes.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::sharding {

namespace {

using placement::Batch;
using placement::Reply;
using placement::Request;
using placement::ShardServer;
using Message = ShardServer::Message;

constexpr NodeId client(1);  // the servers follow

std::string key_name(uint32_t key) { return {static_cast<char>('a' + key)}; }

// A ShardServer, with the lab's mistakes applied to its batches. The client is a node without
// shards, which sends what it is given and passes replies on.
class Node {
 public:
  using Message = ShardServer::Message;
  using Input = std::variant<Tick, Received<Message>, placement::MoveShard, Outgoing<Message>>;
  struct Effects : ShardServer::Effects {
    std::optional<Reply> reply;
    void clear() { ShardServer::Effects::clear(), reply.reset(); }
  };

  Node(ShardServer server, Copying copying) : server_(std::move(server)), copying_(copying) {}

  void step(Input&& input, Now now, Effects& out) {
    if (auto* request = std::get_if<Outgoing<Message>>(&input)) {
      out.messages.push_back(std::move(*request));
    } else if (auto* received = std::get_if<Received<Message>>(&input)) {
      if (const auto* reply = std::get_if<Reply>(&received->message)) out.reply = *reply;
      server_.step(std::move(*received), now, out);
    } else if (const auto* move = std::get_if<placement::MoveShard>(&input)) {
      server_.step(*move, now, out);
    } else {
      server_.step(Tick{}, now, out);
    }
    for (Outgoing<Message>& sent : out.messages)
      if (auto* batch = std::get_if<Batch>(&sent.message)) leave_out(*batch);
  }
  Instant next_deadline() const { return server_.next_deadline(); }
  bool serves(size_t shard) const { return server_.serves(shard); }

 private:
  void leave_out(Batch& batch) {
    if (copying_ == Copying::nothing) batch.entries.clear();
    if (copying_ != Copying::once) return;
    std::erase_if(batch.entries, [&](const auto& entry) {
      return !copied_.emplace(batch.shard, batch.epoch, entry.first).second;
    });
  }

  ShardServer server_;
  Copying copying_;
  std::set<std::tuple<size_t, uint64_t, std::string>> copied_;
};

struct ClusterOptions {
  Copying copying = Copying::live;
  uint32_t servers = 2;
  std::vector<NodeId> owners;  // of each shard, at first
  uint32_t keys = 0;           // in each shard, at version 1
  size_t batch_keys = 1;
};

class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options) : routes_(options.owners) {
    lab::add_nodes(simulator_, options.servers + 1,
                   [options](NodeId self, Now now) { return make_node(options, self, now); });
    simulator_.on_effects([this](NodeId, const Node::Effects& out) {
      seen_.shards_moved += out.acquired.size();
      if (out.reply) simulator_.after({}, [this, reply = *out.reply] { hear(reply); });
    });
    seen_.shards = routes_.size();
  }

  sim::MessageSimulator<Node>& simulator() { return simulator_; }
  const Migration& seen() const { return seen_; }

  void ask(size_t shard, uint32_t key, bool write) {
    Request request{++seen_.requests, shard, key_name(key)};
    if (write) request.write = placement::Versioned{++version_};
    pending_[request.number] = {request,
                                std::max<uint64_t>(1, acknowledged_[{shard, request.key}])};
    send(request);
  }

 private:
  struct Pending {
    Request request;
    uint64_t acknowledged = 0;  // of its key, when it was first sent
  };

  static Node make_node(const ClusterOptions& options, NodeId self, Now now) {
    std::vector<placement::Shard> shards(options.owners.size());
    for (size_t i = 0; i < shards.size(); ++i) {
      shards[i].owner = options.owners[i];
      if (shards[i].owner != self) continue;
      for (uint32_t key = 0; key < options.keys; ++key) shards[i].entries[key_name(key)] = {1};
    }
    placement::ShardServerOptions server{self, options.batch_keys};
    if (options.copying == Copying::writes_stopped) server.passes = 0;
    return {ShardServer(server, std::move(shards), now), options.copying};
  }

  void send(const Request& request) {
    simulator_.input(client, Outgoing<Message>{routes_[request.shard], request});
  }

  void hear(const Reply& reply) {
    const auto& [request, acknowledged] = pending_.at(reply.number);
    if (reply.status == Reply::Status::moved) {
      seen_.redirected += 1;
      routes_[request.shard] = reply.owner;
    }
    if (reply.status == Reply::Status::try_again) seen_.put_off += 1;
    if (reply.status != Reply::Status::done) return send(request);
    if (request.write) {
      uint64_t& newest = acknowledged_[{request.shard, request.key}];
      newest = std::max(newest, request.write->version);
    } else if (reply.stored.version < acknowledged) {
      seen_.stale_reads += 1;
    }
    pending_.erase(reply.number);
  }

  sim::MessageSimulator<Node> simulator_{sim::MessageSimulatorOptions{}};  // 1 ms for a message
  std::vector<NodeId> routes_;  // whom the client takes for the owner of each shard
  std::map<uint64_t, Pending> pending_;
  std::map<std::pair<size_t, std::string>, uint64_t> acknowledged_;
  uint64_t version_ = 1;
  Migration seen_;
};

picture::MessageName name_of(const Message& message) {
  if (const auto* request = std::get_if<Request>(&message)) {
    return {"request", request->write
                           ? fmt::format("set {}={}", request->key, request->write->version)
                           : "get " + request->key};
  }
  if (const auto* reply = std::get_if<Reply>(&message)) {
    if (reply->status == Reply::Status::moved) return {"reply", "MOVED"};
    if (reply->status == Reply::Status::try_again) return {"reply", "try again"};
    return {"reply", reply->stored.version == 0 ? "not found"
                                                : fmt::format("it is {}", reply->stored.version)};
  }
  const auto* batch = std::get_if<Batch>(&message);
  if (batch == nullptr) return {"stored"};
  std::string text = batch->last ? "last" : "copy";
  for (const auto& [key, stored] : batch->entries)
    text += fmt::format(" {}={}", key, stored.version);
  return {"copy", text};
}

}  // namespace

Migration observe_migration(Copying copying, uint32_t nodes, uint64_t seed) {
  constexpr uint32_t keys = 12;
  Random random(seed);
  placement::Ring ring(nodes_from(2, nodes + 1), {.seed = random.next()});
  const auto owner_of = [&](size_t shard) { return ring.owner(mix_seed(0, shard)); };
  std::vector<NodeId> owners(size_t{6} * (nodes + 1));
  for (size_t shard = 0; shard < owners.size(); ++shard) owners[shard] = owner_of(shard);
  Cluster cluster({copying, nodes + 1, owners, keys, 3});

  uint64_t ordered = 0;
  const auto rebalance = [&] {
    std::vector<size_t> moving;
    for (size_t shard = 0; shard < owners.size(); ++shard) {
      if (owner_of(shard) == owners[shard]) continue;
      cluster.simulator().input(owners[shard], placement::MoveShard{shard, owner_of(shard)});
      owners[shard] = owner_of(shard);
      moving.push_back(shard);
    }
    // Each moving shard gets a request every millisecond, and every other one is a write.
    ordered += moving.size();
    for (bool write = true; cluster.seen().shards_moved < ordered; write = !write) {
      for (const size_t shard : moving)
        cluster.ask(shard, static_cast<uint32_t>(random.below(keys)), write);
      cluster.simulator().run_for(milliseconds(1));
    }
    cluster.simulator().run_for(milliseconds(10));
    for (const size_t shard : moving)
      for (uint32_t key = 0; key < keys; ++key) cluster.ask(shard, key, false);
    cluster.simulator().run_for(milliseconds(10));
  };
  ring.add(NodeId(nodes + 2));
  rebalance();
  ring.remove(NodeId(2));
  rebalance();
  return cluster.seen();
}

picture::Run draw_migration(Copying copying) {
  constexpr NodeId source(2), target(3);
  Cluster cluster({copying, 2, {source}, 3, 1});
  auto& simulator = cluster.simulator();
  picture::RunRecorder story(3);
  story.name(client, "client");
  story.name(source, "old node");
  story.name(target, "new node");
  picture::record(simulator, story, name_of);
  simulator.after(microseconds(500), [&] {
    simulator.input(source, placement::MoveShard{0, target});
  });
  simulator.after(milliseconds(1), [&] { cluster.ask(0, 0, true); });
  simulator.after(microseconds(7500), [&] { cluster.ask(0, 0, false); });
  const Instant end{milliseconds(12).ns};
  do {
    for (const NodeId node : {source, target}) {
      if (simulator.machine(node).serves(0)) {
        story.stands(simulator.now(), node, picture::Standing::Role::other, "serves the shard", 1);
      } else {
        story.rests(simulator.now(), node);
      }
    }
  } while (simulator.step() && simulator.now() < end);
  story.run().title = fmt::format("Three keys move, and one is written meanwhile: the write {}",
                                  cluster.seen().stale_reads > 0 ? "is lost"
                                  : cluster.seen().put_off > 0   ? "must wait"
                                                                 : "is copied too");
  return story.finish(end);
}

}  // namespace coterie::labs::sharding
