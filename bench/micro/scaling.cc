// How the rate of writes grows with the cluster, in the simulator: real nodes, a machine for each, whose
// turns take virtual processor time by a model of costs. There are as many groups as nodes, and each
// client sends its SETs straight to the leader of their group. Prints the writes a second.
//
//   scaling_bench [--NAME NUMBER]...     bench/scaling.py explains the flags
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/written_number.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::bench {
namespace {

using Flags = std::map<std::string, int64_t>;
constexpr std::string_view key_mark = "key:", ok_reply = "+OK\r\n";
constexpr Duration hop = microseconds(100);  // between a client and its node

sim::SimOptions options_of(const Flags& flags) {
  sim::SimOptions options;
  options.turn.cost = nanoseconds(flags.at("turn-ns"));
  options.turn.cost_per_item = nanoseconds(flags.at("event-ns"));
  options.turn.cost_per_kib = nanoseconds(flags.at("kib-ns"));
  const Duration sync = microseconds(flags.at("sync-us"));
  options.disk.sync_delay =
      sim::Delay::uniform(nanoseconds(sync.ns / 2), nanoseconds(sync.ns * 3 / 2));
  return options;
}

class ScalingRun {
 public:
  // Without `sharded`, all clients go to the leader of the one group.
  ScalingRun(const Flags& flags, uint32_t nodes, bool sharded)
      : flags_(flags), sharded_(sharded), simulation_(options_of(flags)) {
    trial::Plan plan;
    plan.nodes = nodes;
    for (uint64_t i = 1; i <= nodes; ++i) {
      node::NodeOptions options = trial::node_options(plan, NodeId(i));
      options.replica.after_apply = [this, i](const Entry& entry) { charge(NodeId(i), entry); };
      simulation_.add_node(NodeId(i), [options](world::World& world) {
        return std::make_unique<trial::ServedNode>(world, options);
      });
    }
    groups_.emplace(simulation_);
  }

  double writes_a_second() {
    await([&] { return groups_->leader_of(state::control_group).has_value(); });
    simulation_.run_for(seconds(2));  // all nodes tell their feature level
    if (sharded_) shard();
    const state::ShardMap map = sharded_ ? *groups_->map() : state::unsharded_map();
    const std::vector<GroupId> owners = state::slot_owners(map);
    for (const state::GroupRecord& group : map.groups) {
      if (!group.slots.empty()) add_clients(group.id, owners);
    }
    const Duration length = milliseconds(flags_.at("milliseconds"));
    simulation_.run_for(nanoseconds(length.ns / 2));
    const uint64_t before = answered_;
    simulation_.run_for(length);
    return static_cast<double>(answered_ - before) / length.seconds();
  }

 private:
  struct Client {
    NodeId node;
    std::string pipeline;
    trial::ServedNode::ConnectionNumber connection = 0;
    size_t awaited_bytes = 0;
  };

  void await(const std::function<bool()>& condition) {
    for (int looks = 0; !condition(); ++looks) {
      COTERIE_ASSERT(looks < 3'000);
      simulation_.run_for(milliseconds(100));
    }
  }

  void shard() {
    workload::Step add;
    add.words = {"COTERIE", "SHARD", "ADD", std::to_string(simulation_.nodes().size())};
    add.patience = seconds(20);
    operator_.emplace(simulation_, 0, simulation_.nodes(), 1);
    operator_->command(add, [](const workload::Answer& answer) {
      COTERIE_ASSERT(answer.value && !answer.value->is_error());
    });
    await([&] {
      return !groups_->unsettled() &&
             std::ranges::all_of(groups_->map()->groups, [&](const state::GroupRecord& group) {
               return group.nodes.empty() || groups_->leader_of(group.id) == group.nodes[0];
             });
    });
  }

  void charge(NodeId node, const Entry& entry) {
    int64_t writes = 0;
    const std::string_view bytes = entry.bytes.view();
    for (size_t at = 0; (at = bytes.find(key_mark, at)) != bytes.npos; ++at) ++writes;
    simulation_.node(node).work(
        nanoseconds(flags_.at("entry-ns") + writes * flags_.at("apply-ns")));
  }

  trial::ServedNode& served(NodeId node) {
    return *static_cast<trial::ServedNode*>(simulation_.process(node));
  }

  void add_clients(GroupId group, const std::vector<GroupId>& owners) {
    const std::string value(static_cast<size_t>(flags_.at("value-bytes")), 'x');
    for (int64_t i = 0; i < flags_.at("clients"); ++i) {
      Client& client = *clients_.emplace_back(new Client{*groups_->leader_of(group), {}});
      for (int64_t found = 0; found < flags_.at("pipeline");) {
        const std::string key = fmt::format("{}{:012}", key_mark, ++last_key_);
        if (owners[state::key_slot(key)] != group) continue;
        client.pipeline += fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n${}\r\n{}\r\n", key.size(),
                                       key, value.size(), value);
        ++found;
      }
      simulation_.poke(client.node, [this, &client] {
        client.connection =
            served(client.node)
                .connect("127.0.0.1:10000", [this, &client](const std::string& bytes, bool) {
                  receive(client, bytes);
                });
        send(client);
      });
    }
  }

  // Within a turn of its node.
  void send(Client& client) {
    const int64_t requests = flags_.at("pipeline");
    client.awaited_bytes = static_cast<size_t>(requests) * ok_reply.size();
    simulation_.node(client.node).work(nanoseconds(requests * flags_.at("request-ns")));
    served(client.node).bytes(client.connection, client.pipeline);
  }

  void receive(Client& client, const std::string& bytes) {
    COTERIE_ASSERT(bytes.starts_with(ok_reply) && bytes.size() <= client.awaited_bytes);
    answered_ += bytes.size() / ok_reply.size();
    client.awaited_bytes -= bytes.size();
    if (client.awaited_bytes > 0) return;
    // The node's own clock includes the work of this turn so far.
    const Duration work = simulation_.node(client.node).now().monotonic -
                          simulation_.node(client.node).clock().monotonic(simulation_.now());
    simulation_.after(work + hop * 2, [this, &client] {
      simulation_.poke(client.node, [this, &client] { send(client); });
    });
  }

  const Flags& flags_;
  const bool sharded_;
  std::vector<std::unique_ptr<Client>> clients_;
  sim::Simulation simulation_;
  std::optional<trial::GroupReplicas> groups_;
  std::optional<trial::SimClient> operator_;
  uint64_t answered_ = 0, last_key_ = 0;
};

int run(const std::vector<std::string>& words) {
  Flags flags;
  for (size_t i = 0; i + 1 < words.size() && words[i].starts_with("--"); i += 2) {
    if (const auto number = read_whole_number(words[i + 1]))
      flags[words[i].substr(2)] = static_cast<int64_t>(*number);
  }
  for (const char* name :
       {"nodes", "sharded", "clients", "pipeline", "value-bytes", "milliseconds", "request-ns",
        "apply-ns", "entry-ns", "event-ns", "turn-ns", "kib-ns", "sync-us"}) {
    if (flags.contains(name)) continue;
    fmt::print(stderr,
               "scaling_bench: --{} takes a whole number; bench/run scaling gives all flags\n",
               name);
    return 64;
  }
  ScalingRun cluster(flags, static_cast<uint32_t>(flags["nodes"]), flags["sharded"] != 0);
  fmt::print("{:.0f}\n", cluster.writes_a_second());
  return 0;
}

}  // namespace
}  // namespace coterie::bench

int main(int argc, char** argv) { return coterie::bench::run({argv + 1, argv + argc}); }
