// The small cluster on which a scene or an incident is played step by step. Each call lets time pass until its
// step is done. After the first failure no time passes any more, so a script need not test for failures.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/sim_client.h"  // encode_request()
#include "coterie/tools/trial/side/stage/staged_node.h"

namespace coterie::trial {

class Stage {
 public:
  using Words = std::vector<std::string>;
  using Socket = std::shared_ptr<StagedSocket>;

  // Nodes 1 to 3 name each other, and node 4 waits to be added. None runs yet.
  explicit Stage(uint64_t seed, Duration patience = seconds(30));

  const std::optional<std::string>& broken() const { return broken_; }
  void require(bool holds, std::string_view otherwise);
  Random& random() { return random_; }
  sim::Simulation& simulation() { return simulation_; }

  // Nodes.
  static constexpr NodeId founders[] = {NodeId(1), NodeId(2), NodeId(3)};
  static NodeId after(NodeId node) { return NodeId(1 + node.value % 3); }
  StagedMachine& machine(NodeId node) { return machines_.at(node); }
  node::NodeOptions& options(NodeId node) { return machine(node).options; }
  node::Node* running(NodeId node);      // nullptr: it is down, or could not start
  node::NodeStatus status(NodeId node);  // empty while it is down
  NodeId any() { return founders[random_.below(3)]; }
  NodeId leader();                 // waits for one
  void found(uint64_t count = 3);  // starts so many founders, and then as await_whole()
  void await_whole();              // each of them is ready, and a voter
  // The running nodes are ready, in touch, and agree on the leader and the feature level.
  void settle();
  void restart(NodeId node, sim::CrashKind kind = sim::CrashKind::power);
  void shut_down(NodeId node);
  void await_stop(NodeId node, std::string_view words_of_reason);

  // Time.
  Duration patience() const { return patience_; }
  void pass(Duration time, const std::function<bool()>& ends_early = {});  // asks after each event
  void await(const std::function<bool()>& holds, std::string_view otherwise);  // asks every 20 ms

  // Connections. Replies are shown as by resp::describe(), or as `closed` or `nothing`.
  Socket connect(NodeId node, std::string remote = "127.0.0.1:1400");
  void write(StagedSocket& socket, std::string_view bytes);
  std::string receive(StagedSocket& socket, std::optional<Duration> patience = {});

  // Commands are divided at spaces, and patterns are those of reply_patterns.h.
  Socket send(NodeId node, const Words& words);  // on a new connection
  Socket send(NodeId node, std::string_view command);
  std::string ask(NodeId node, const Words& words);  // on the usual connection to that node
  std::string ask(NodeId node, std::string_view command);
  void expect(NodeId node, std::string_view command, std::string_view pattern);
  void insist(NodeId node, std::string_view command, std::string_view pattern);  // repeats it

 private:
  struct UsualClient {
    size_t piece_bytes = 0;
    Socket socket;
  };

  size_t draw_piece_bytes() { return 256 + random_.next() % 4'096; }
  const raft::Raft* raft_at(NodeId node);
  std::string standing();

  const Duration patience_;
  Random random_;
  uint64_t founded_ = 0;
  std::optional<std::string> broken_;
  std::map<NodeId, UsualClient> usual_;
  std::map<NodeId, StagedMachine> machines_;  // outlive the nodes
  sim::Simulation simulation_;
};

}  // namespace coterie::trial
