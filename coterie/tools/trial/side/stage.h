// A small cluster on which an incident (incidents.h) is played step by step. Each call lets time pass until its
// step is done. After the first failure no time passes any more, so an incident need not test for failures.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/cluster/sim_client.h"

namespace coterie::trial {

class Stage {
 public:
  using Words = std::vector<std::string>;
  // As resp::describe() shows it, or `closed`. Empty until it has come.
  using Reply = std::shared_ptr<const std::string>;

  // Nodes 1 to 3 name each other, and node 4 waits to be added. None runs yet.
  explicit Stage(uint64_t seed);

  const std::optional<std::string>& broken() const { return broken_; }
  void require(bool holds, std::string_view otherwise);
  Random& random() { return random_; }
  sim::Simulation& simulation() { return simulation_; }

  // Nodes.
  static constexpr NodeId founders[] = {NodeId(1), NodeId(2), NodeId(3)};
  static NodeId after(NodeId node) { return NodeId(1 + node.value % 3); }
  node::NodeOptions& options(NodeId node) { return options_.at(node); }  // of its next start
  void govern(NodeId node) {
    governed_ = node;
  }                                      // from its next start on, its memory is short at times
  node::NodeStatus status(NodeId node);  // empty while it is down
  NodeId any() { return founders[random_.below(3)]; }
  NodeId leader();  // waits for one
  void found();     // starts the founders, and then as await_whole()
  // Each founder is ready, and a voter.
  void await_whole();
  void restart(NodeId node, sim::CrashKind kind = sim::CrashKind::power);
  void shut_down(NodeId node);
  void await_stop(NodeId node, std::string_view words_of_reason);

  // Time.
  void pass(Duration time);
  void await(const std::function<bool()>& holds, std::string_view otherwise);

  // Clients. Commands are divided at spaces, and patterns are those of clients/dialogue.h.
  Reply send(NodeId node, const Words& words);  // on a new connection
  Reply send(NodeId node, std::string_view command);
  std::string reply(const Reply& to_come);
  std::string ask(NodeId node, const Words& words);  // on the usual connection to that node
  std::string ask(NodeId node, std::string_view command);
  void expect(NodeId node, std::string_view command, std::string_view pattern);
  void insist(NodeId node, std::string_view command, std::string_view pattern);  // repeats it

 private:
  Reply send_on(SimClient& client, const Words& words);

  Random random_;
  std::map<NodeId, node::NodeOptions> options_;
  NodeId governed_;
  sim::Simulation simulation_;
  std::map<NodeId, SimClient> usual_;
  std::deque<SimClient> further_;
  std::optional<std::string> broken_;
};

}  // namespace coterie::trial
