// Three production nodes in the simulator, each with a core and a disk of its own: what batching
// makes of slower disks and networks. Clients of the leader SET in a closed loop, as far from it as
// the nodes are from each other. Prints a JSON object for each case.
#include <algorithm>
#include <deque>
#include <memory>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/host/node.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::bench {
namespace {

struct Case {
  Duration sync;
  Duration round_trip;
  int clients = 0;
};

sim::Delay about(Duration mean) { return sim::Delay::uniform(mean * 9 / 10, mean * 11 / 10); }

class ServingNode final : public world::Process, public node::ClientSink {
 public:
  ServingNode(world::World& world, const node::NodeOptions& options)
      : node(node::Node::start(world, options, *this).value()) {}

  void on_reply(node::Ticket, Reply reply) override {
    COTERIE_ASSERT(!is_error(reply));
    answered();
  }
  void on_published(const Payload&, const Payload&) override {}
  void on_frame(NodeId from, Payload frame) override { node->on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { node->on_link(peer, change); }
  void on_wake() override {}
  void end_turn() override { node->end_turn(); }

  std::unique_ptr<node::Node> node;
  std::function<void()> answered;
};

// Returns the leader.
ServingNode& start_cluster(sim::Simulation& world) {
  node::NodeOptions options;
  for (uint64_t id = 1; id <= 3; ++id) options.named[NodeId(id)] = fmt::format("node-{}", id);
  for (const auto& [id, address] : options.named) {
    options.node = id;
    world.add_node(
        id, [options](world::World& own) { return std::make_unique<ServingNode>(own, options); });
  }
  world.run_for(seconds(5));
  const auto at = [&](NodeId id) { return static_cast<ServingNode*>(world.process(id)); };
  return *at(at(NodeId(1))->node->leader());
}

void measure(const Case& setting) {
  sim::SimOptions options;
  options.disk.sync_delay = about(setting.sync);
  options.link.delay = about(setting.round_trip / 2);
  options.turn.cost_per_item = microseconds(5);  // a receive and a send
  sim::Simulation world(options);
  ServingNode& leader = start_cluster(world);
  const raft::Raft& raft = node::inspect(leader.node->control())->raft();
  const std::string value(64, 'v');
  const std::string_view arguments[] = {"key:000000000001", value};
  Random random(1);
  std::deque<Instant> asked;
  std::vector<Duration> latencies;
  const auto ask = [&] {
    world.after(about(setting.round_trip).sample(random), [&, since = world.now()] {
      asked.push_back(since);
      world.poke(raft.node(),
                 [&] { leader.node->control().write(*state::find_command("set"), 0, arguments); });
    });
  };
  leader.answered = [&] {
    latencies.push_back(world.now() - asked.front());
    asked.pop_front();
    ask();
  };
  for (int client = 0; client < setting.clients; ++client) ask();
  world.run_for(milliseconds(200));
  latencies.clear();
  const Index first = raft.last_index();
  world.run_for(seconds(1));
  std::ranges::sort(latencies);
  const Duration median = latencies.at(latencies.size() / 2);
  fmt::print(
      R"({{"sync_ms": {}, "round_trip_ms": {}, "clients": {}, "per_s": {}, "p50_ms": {:.2f}, "batch": {}}})"
      "\n",
      static_cast<double>(setting.sync.ns) / 1e6, static_cast<double>(setting.round_trip.ns) / 1e6,
      setting.clients, latencies.size(), static_cast<double>(median.ns) / 1e6,
      latencies.size() / (raft.last_index().value - first.value));
}

}  // namespace
}  // namespace coterie::bench

int main() {
  for (const int sync_us : {200, 1'000, 10'000}) {
    for (const int round_trip_us : {200, 1'000}) {
      for (const int clients : {1, 50, 500})
        coterie::bench::measure(
            {coterie::microseconds(sync_us), coterie::microseconds(round_trip_us), clients});
    }
  }
}
