// Simulated nodes (server/host/testing/node_cluster.h) whose clients have connections and speak RESP.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <list>
#include <string>

#include <fmt/format.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/resp/value.h"
#include "coterie/tools/trial/cluster/served_node.h"

namespace coterie::trial {

// For ClusterSetup::host.
inline ClusterSetup::Host served_node(world::World& world, const node::NodeOptions& options) {
  auto process = std::make_unique<ServedNode>(world, options);
  node::Node* node = process->sharded();
  return {std::move(process), node};
}

// Three nodes, n1 to n3, and clients that send inline commands and keep the replies as text.
class ServedTest : public ::testing::Test, public NodeCluster {
 protected:
  struct Client {
    uint64_t node = 0;
    ServedNode::ConnectionNumber number = 0;
    resp::ReplyParser parser;
    std::deque<std::string> replies;
    bool closed = false;
  };

  explicit ServedTest(Duration patience, const AdjustOptions& adjust = {})
      : NodeCluster({.address = "n{}:7579",
                     .limits = [](node::NodeOptions& all) { all.log.segment_bytes = 64u << 10; },
                     .adjust =
                         [adjust](node::NodeOptions& own) {
                           own.resp_address = fmt::format("n{}:7379", own.node.value);
                           if (adjust) adjust(own);
                         },
                     .patience = patience,
                     .host = served_node}) {}

  virtual std::string text_of(const resp::Value& reply) const = 0;

  ServedNode& served(uint64_t id) { return *at<ServedNode>(id); }
  Client& connect(uint64_t id) {
    Client& client = clients_.emplace_back();
    client.node = id;
    const auto receive = [this, &client](const std::string& bytes, bool closed) {
      client.closed = closed;
      client.parser.feed(bytes);
      while (const auto value = client.parser.next().value())
        client.replies.push_back(text_of(*value));
    };
    simulation.poke(NodeId(id), [&] {
      client.number = served(id).connect(fmt::format("127.0.0.1:{}", clients_.size()), receive);
    });
    EXPECT_TRUE(run_until([&] { return client.number != 0; }, seconds(1)));
    return client;
  }
  void send(Client& client, const std::string& lines) {
    simulation.poke(NodeId(client.node), [this, &client, lines] {
      served(client.node).bytes(client.number, lines + "\n");
    });
  }
  std::string next(Client& client) {
    const Instant before = simulation.now();
    if (!run_until([&] { return !client.replies.empty(); })) return "nothing";
    took = simulation.now() - before;
    std::string reply = client.replies.front();
    client.replies.pop_front();
    return reply;
  }
  // The reply to the last of the lines.
  std::string call(Client& client, const std::string& lines) {
    send(client, lines);
    for (auto more = std::ranges::count(lines, '\n'); more > 0; --more) next(client);
    return next(client);
  }

  Duration took;  // the last reply

 private:
  std::list<Client> clients_;
};

}  // namespace coterie::trial
