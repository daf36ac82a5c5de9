// The harness of simulated nodes (docs/internals/testing.md): a cluster of whole nodes in a simulated
// world, and the steps that tests take with it. Calls that wait run the simulation meanwhile.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/coverage_count.h"
#include "coterie/server/host/testing/test_node.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie {

class NodeCluster;
using AdjustOptions = std::function<void(node::NodeOptions&)>;

// A few kilobytes of writes fill a segment and make a snapshot due.
void small_limits(node::NodeOptions& options);

struct ClusterSetup {
  struct Host {
    std::unique_ptr<world::Process> process;
    node::Node* node = nullptr;  // the one in the process, if any
  };

  uint64_t nodes = 3;
  uint64_t seed = 1;
  sim::SimOptions world = {};
  std::string_view address = "node{}";  // for peers, with the node's id
  AdjustOptions limits = small_limits;  // once, for NodeCluster::options
  AdjustOptions adjust = {};            // at each start, for that node
  Duration patience = seconds(30);      // of each wait
  std::function<Host(world::World&, const node::NodeOptions&)> host = {};  // none: a TestNode
  std::function<void(NodeCluster&)> prepare = {};                          // after the first start
};

// Three nodes that ask for detours when links break. Node 1 leads.
ClusterSetup linked_nodes(AdjustOptions adjust = {}, uint64_t seed = 1);
// The limits of production, but slots move in small steps. The nodes serve, and hold the key "first".
// `limits` may make the last node a witness.
ClusterSetup for_shards(uint64_t nodes = 3, uint64_t seed = 1, const AdjustOptions& limits = {});

// Nodes have the ids from 1 on.
class NodeCluster {
 public:
  using Words = std::vector<std::string>;
  using Request = std::function<node::Ticket(node::Node&)>;
  static constexpr const char* ok = "+OK\r\n";
  static constexpr const char* no_answer = "no answer";

  struct Answer {
    bool has_come() const;
    std::string operator()() const;  // empty: it has not come

    NodeCluster* cluster = nullptr;
    uint64_t node = 0;
    node::Ticket ticket = 0;  // 0: the node has not taken the request
  };

  explicit NodeCluster(const ClusterSetup& setup);
  explicit NodeCluster(uint64_t nodes, uint64_t seed = 1);

  // The parts of a node. Pointers are null while there is no such part; the rest REQUIRES it.
  template <class Process = TestNode>
  Process* at(uint64_t id) {
    return static_cast<Process*>(simulation.process(NodeId(id)));
  }
  node::Node& node(uint64_t id) { return *nodes_.at(id); }
  node::ControlGroup& control(uint64_t id) { return node(id).control(); }
  const node::Replica* replica(uint64_t id);
  const raft::Raft& machine(uint64_t id) { return replica(id)->raft(); }
  sim::SimDisk& disk(uint64_t id) { return simulation.disk(NodeId(id)); }
  std::vector<std::string> files(uint64_t id, std::string_view suffix);

  // The state of the control group.
  uint64_t leader();  // 0: there is none
  uint64_t follower() { return leader() % options.named.size() + 1; }
  bool agree();  // all running nodes have applied the same entries, with the same result
  bool whole();  // besides, all run and vote, and one leads

  // Waiting. False: the time has run out.
  bool run_until(const std::function<bool()>& condition, std::optional<Duration> at_most = {});
  bool elects();
  bool comes_to_agree();
  bool becomes_whole();
  bool becomes_ready(uint64_t id);
  bool comes_to_vote(uint64_t id);
  // Waits until the node has stopped by itself, and returns its reason. Empty: it has not.
  std::string await_stop(uint64_t id, std::optional<Duration> at_most = {});

  // Requests, for TestNodes. post() only queues one for the node's next turn.
  void post(uint64_t id, const Request& request);
  void post(uint64_t id, const CommandWords& command);  // straight to the control group
  void post(uint64_t id, uint64_t connection, const CommandWords& command,
            const TestNode::Then& then = {});
  // send() waits until the node has taken it. A command goes on a connection of its own, and does not
  // enter the log if it only reads.
  Answer send(uint64_t id, const Request& request);
  Answer send(uint64_t id, const CommandWords& command);
  // The others wait for the reply, and return it or `no_answer`.
  std::string await(const Answer& answer);
  std::vector<std::string> await_all(const std::vector<Answer>& answers);
  std::string run(uint64_t id, const CommandWords& command) { return await(send(id, command)); }
  std::string ask(uint64_t id, const Request& request) { return await(send(id, request)); }
  std::string ask(uint64_t id, const CommandWords& command);  // through the log, on connection 1
  std::string ask(const CommandWords& command) { return ask(1, command); }
  std::string read(uint64_t id, const CommandWords& command, bool stale = false);  // past the log
  std::string save(uint64_t id);
  ::testing::AssertionResult set(uint64_t id, const std::string& key, const std::string& value);
  // Sets 50 keys in turn, to 2 kB each time. A few dozen writes make snapshots under small_limits.
  void fill(uint64_t id, int writes, const std::string& prefix = "key");
  void hand_over(uint64_t from, uint64_t to);  // only begins to

  // Shards, as node 1 sees them.
  std::shared_ptr<const node::ShardHealth> health() { return node(1).shards()->health(); }
  void change(const node::ShardChange& change);  // only begins it
  bool settles();
  bool settles_after(const node::ShardChange& change);
  // Adds groups, and leaves their planned leaders the time to take over.
  void shard(uint32_t groups, std::optional<uint8_t> copies = {});

  // Starts and stops. A node starts with `options` as they are then.
  void add(uint64_t id);  // an empty node that knows no peer, and waits to be made a member
  ::testing::AssertionResult stop(uint64_t id);  // as SIGTERM does; then its machine loses power
  void restart(uint64_t id, const sim::CrashOptions& crash = {});
  void restart_empty(uint64_t id);
  void restart_all();  // one after the other
  void restart_all_empty();
  void crash_all(const sim::CrashOptions& crash = {});
  void start_all();  // those that are down

  // Disks, links and clocks.
  void fill_disk(uint64_t id) { disk(id).set_capacity(disk(id).used_bytes()); }
  void set_sync_time(uint64_t id, Duration time, bool syncs_overlap = false);
  void cut(uint64_t one, uint64_t other);  // in both directions
  // All links of one node, or all of them.
  void narrow(uint64_t bytes_per_second, uint64_t of = 0, Duration round_trip = milliseconds(40));
  WallTime right_time() const;  // what a clock without faults shows

  // What the nodes have logged and sent.
  int64_t lines_with(std::string_view text) const;
  int64_t elections() const { return lines_with("stands for election"); }
  uint64_t sent_bytes = 0;  // counted until the test calls Simulation::on_frame

  node::NodeOptions options;

 private:
  void start_first(uint64_t id, bool joins);

  const ClusterSetup setup_;
  std::map<uint64_t, node::Node*> nodes_;  // of the last start
  uint64_t connections_ = 1'000'000;       // above those that tests name

 public:
  sim::Simulation simulation;  // last, because its nodes use the rest
};

}  // namespace coterie
