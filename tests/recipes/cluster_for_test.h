// Real nodes for the tests of this folder. $COTERIE_BINARY names another program than the built one.
#pragma once

#include <string>
#include <vector>

#include "coterie/client/client.h"
#include "coterie/os/process.h"
#include "tests/recipes/wait.h"

namespace coterie {

// Nodes are numbered from 1. They are killed with the cluster, or when the thread that started them ends.
class ClusterForTest {
 public:
  // Returns when all nodes are ready. Node N is in the zone "zN". `flags` are for `coterie serve`.
  explicit ClusterForTest(int nodes = 1, std::vector<std::string> flags = {});
  ~ClusterForTest();
  ClusterForTest(const ClusterForTest&) = delete;
  ClusterForTest& operator=(const ClusterForTest&) = delete;

  client::RedisUrl url(int node) const;
  // With test_patience as its timeout, and the URLs of all nodes.
  client::Client client(std::string zone = {}) const;
  // Sends one command to that node, on a connection of its own. Without an answer, a null reply.
  resp::Value command(int node, const client::Command& words) const;
  // Waits until a node that runs is the leader.
  int leader() const;

  void kill(int node);
  // After kill(). Returns when the node is ready.
  void start(int node);
  void pause(int node);
  void resume(int node);
  // Starts a further node, which joins through `member`. Returns its number when it is ready.
  int add(int member);

 private:
  struct Node {
    uint16_t port = 0;
    std::vector<std::string> flags;
    os::ProcessId process;
    bool paused = false;
  };

  Node& at(int node) { return nodes_.at(static_cast<size_t>(node - 1)); }
  const Node& at(int node) const { return nodes_.at(static_cast<size_t>(node - 1)); }
  void launch(int node);
  void await_ready(int node) const;

  std::string folder_;
  std::vector<std::string> flags_;
  std::vector<Node> nodes_;
};

}  // namespace coterie
