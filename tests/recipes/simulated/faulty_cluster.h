// Three whole nodes in a simulated world, which crash and are cut off at times drawn from a seed. It
// serves the recipes that have runs of their own (recipe_runs.h).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/resp/value.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "tests/recipes/simulated/recipe_runs.h"

namespace coterie::trial {

class FaultyCluster {
 public:
  using Words = std::vector<std::string>;
  using Then = std::function<void(const resp::Value&)>;
  static constexpr uint64_t nodes = 3;

  explicit FaultyCluster(uint64_t seed);

  // A client that stays with one node, or that moves to any other when its connection ends.
  SimClient& client_at(uint64_t node);
  SimClient& roaming_client();
  // Sends the commands as a pipeline, and repeats them until the last one gets a reply that is no
  // error. `then` gets that reply.
  void ask(SimClient& client, const std::vector<Words>& commands, const Then& then);
  // The same for one command, and runs the cluster until then. Returns null if no reply comes.
  resp::Value await(SimClient& client, const Words& command);
  // Calls `then` after a random time of at most `most_ms`.
  void pause(int64_t most_ms, const std::function<void()>& then);

  // Injects faults for `duration`. Then it heals them, and waits until nothing that was begun with
  // ask() or pause() is left. Clients must begin nothing new once healed() is true.
  void run(Duration duration);
  bool healed() const { return healed_; }
  // Faults that a client aims at its node. They are left out while another one is in their way.
  void crash_soon(NodeId node);       // while a request is under way
  void restart_cut_off(NodeId node);  // after which the node may show older data than before

  void fail(const std::string& reason);  // only the first reason is kept
  void count(const std::string& event) { ++report_.events[event]; }
  Random& random() { return random_; }
  RecipeRun report() const;

 private:
  SimClient& add_client(std::vector<NodeId> known);
  NodeId any_node() { return NodeId(1 + random_.below(nodes)); }
  void repeat_fault(int64_t most_ms, const std::function<void()>& change);
  void cut_or_heal();
  void cut_off(NodeId node);
  void crash_or_restart();
  void crash(NodeId node);
  bool is_open_to_faults() const;

  Random random_;
  NodeCluster cluster_;
  sim::Simulation& simulation_ = cluster_.simulation;
  std::deque<SimClient> clients_;
  NodeId cut_off_, crashed_;
  Instant unchanged_until_;  // no fault begins or ends before then
  uint64_t under_way_ = 0;
  bool healed_ = false;
  std::string last_error_;
  RecipeRun report_;
};

}  // namespace coterie::trial
