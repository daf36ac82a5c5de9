// A simulated cluster of production nodes for labs, bootstrapped and ready: the lab sends commands
// like a client, injects faults, and looks at the nodes. Sessions, Raft, log, disk and state
// machine are the server's.
//
//   lab::Nodes nodes({.seed = setup.seed});
//   nodes.ask(NodeId(1), {"SET", "x", "1"}, [](const lab::Reply& reply) { ... });
//   nodes.world().crash(NodeId(2));
//   nodes.world().run_for(seconds(1));
//   outcome.story = nodes.finish();
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/picture/run.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/trial/recording.h"

namespace coterie::lab {

struct NodesOptions {
  uint64_t seed = 1;
  uint32_t count = 3;                      // nodes 1 to `count`
  NodeId leader = {};                      // when it begins; 0: whoever is elected
  Duration patience = seconds(1);          // then a request without a majority is refused
  Duration heartbeat = milliseconds(140);  // fewer than in production, to be seen apart
  sim::LinkOptions link = {};              // once they are bootstrapped
  bool watched = false;                    // for finish()
};

struct Reply {
  checker::Outcome outcome = checker::Outcome::unknown;
  std::string text;  // of what is ok; empty: nothing was there
};

class Nodes {
 public:
  explicit Nodes(const NodesOptions& options);

  sim::Simulation& world() { return world_; }
  Instant now() const { return world_.now(); }

  // A client of that node sends a command; `heard` is called once, later. `own_memory`: a read is
  // answered from what the node has, without asking whether that is still so.
  using Heard = std::function<void(const Reply&)>;
  void ask(NodeId node, std::vector<std::string> words, Heard heard, bool own_memory = false);

  // What the node's own copy holds; empty: nothing, or it is down.
  std::string held(NodeId node, std::string_view key);
  // All nodes are up, and have applied the same.
  bool alike();

  // All since the nodes were ready, which is 0 on its axis: who said what to whom, and who led.
  // Once. REQUIRES: NodesOptions::watched
  picture::Run finish(std::vector<picture::ClientOperation> operations = {},
                      picture::Verdict verdict = {});

 private:
  bool leads(NodeId node);
  void found();
  trial::SimClient& free_client(NodeId node);

  NodesOptions options_;
  trial::Plan plan_;
  sim::Simulation world_;
  std::map<NodeId, std::vector<std::unique_ptr<trial::SimClient>>> clients_;
  std::optional<trial::Recording> recording_;
};

}  // namespace coterie::lab
