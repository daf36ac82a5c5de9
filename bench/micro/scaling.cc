// How the rate of writes grows with the cluster, in the simulator: real nodes, a machine for each, whose
// turns take virtual processor time by a model of costs. There are as many groups as nodes. Prints
// the writes a second.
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
#include "coterie/base/random.h"
#include "coterie/base/text/written_number.h"
#include "coterie/client/node_view.h"
#include "coterie/client/slot_leaders.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::bench {
namespace {

using Flags = std::map<std::string, int64_t>;
constexpr std::string_view key_mark = "key:", ok_reply = "+OK\r\n";
constexpr Duration hop = microseconds(100);  // between a client and its node

// The values of --kind.
enum class ClientKind : uint8_t {
  direct,  // has keys of one group, and sends them to its leader
  plain,   // stays with one node, and has any keys
  own,     // has any keys, and sends them as coterie::client does: under ONCE, to their leader
};

void append_words(std::string& bytes, const std::vector<std::string>& words) {
  bytes += fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
}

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
    if (sharded_) learn_leaders();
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
    std::string name;
    uint64_t number = 0;                 // of its last ONCE
    std::vector<std::string> keys = {};  // of a direct one
    std::string request = {}, awaited = {};
  };
  struct Connection {
    trial::ServedNode::ConnectionNumber number = 0;
    Client* user = nullptr;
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

  void learn_leaders() {
    simulation_.run_for(milliseconds(100));  // the last leaders announce themselves
    workload::Step status;
    status.words = {"COTERIE", "STATUS"};
    status.patience = seconds(20);
    operator_->command(status, [this](const workload::Answer& answer) {
      leaders_ = client::SlotLeaders(client::parse_view(answer.value.value().text).value().shards);
    });
    await([&] { return leaders_.leader_of(0) != 0; });
  }

  static std::string key_of(uint64_t number) { return fmt::format("{}{:012}", key_mark, number); }

  // Each node leads one group, so plain clients are spread evenly too.
  void add_clients(GroupId group, const std::vector<GroupId>& owners) {
    for (int64_t i = 0; i < flags_.at("clients"); ++i) {
      Client& one = *clients_.emplace_back(
          new Client{*groups_->leader_of(group), fmt::format("{:032x}", clients_.size())});
      while (kind_ == ClientKind::direct && std::ssize(one.keys) < pipeline_) {
        std::string key = key_of(++last_key_);
        if (owners[state::key_slot(key)] == group) one.keys.push_back(std::move(key));
      }
      begin_request(one);
    }
  }

  // Coterie's own client sends a pipeline as a transaction.
  void begin_request(Client& one) {
    constexpr uint64_t keys = 1'000'000;
    const bool is_own = kind_ == ClientKind::own, in_multi = is_own && pipeline_ > 1;
    one.request.clear();
    std::string queued(ok_reply);
    if (in_multi) append_words(one.request, {"MULTI"});
    for (size_t i = 0; std::cmp_less(i, pipeline_); ++i) {
      std::vector<std::string> words{
          "SET", one.keys.empty() ? key_of(random_.below(keys)) : one.keys[i], value_};
      if (is_own && sharded_ && i == 0)
        one.node = NodeId(leaders_.leader_of(client::likely_slot(words).value()));
      if (is_own) words.insert(words.begin(), {"ONCE", one.name, std::to_string(++one.number)});
      append_words(one.request, words);
      one.awaited += ok_reply;
      queued += "+QUEUED\r\n";
    }
    if (in_multi) {
      append_words(one.request, {"EXEC"});
      one.awaited.insert(0, fmt::format("{}*{}\r\n", queued, pipeline_));
    }
    simulation_.poke(one.node, [this, &one] { send(one); });
  }

  // Within a turn of its node.
  void send(Client& one) {
    std::vector<Connection*>& idle = idle_[one.node];
    if (idle.empty()) {
      Connection* made = connections_.emplace_back(new Connection).get();
      made->number = served(one.node).connect(
          "127.0.0.1:10000",
          [this, made](const std::string& bytes, bool) { receive(*made, bytes); });
      idle.push_back(made);
    }
    Connection& connection = *idle.back();
    idle.pop_back();
    connection.user = &one;
    simulation_.node(one.node).work(nanoseconds(pipeline_ * flags_.at("request-ns")));
    served(one.node).bytes(connection.number, one.request);
  }

  void receive(Connection& connection, const std::string& bytes) {
    Client& one = *connection.user;
    COTERIE_ASSERT(one.awaited.starts_with(bytes));
    if (!one.awaited.erase(0, bytes.size()).empty()) return;
    answered_ += static_cast<uint64_t>(pipeline_);
    idle_[one.node].push_back(&connection);
    // The node's own clock includes the work of this turn so far.
    const Duration work = simulation_.node(one.node).now().monotonic -
                          simulation_.node(one.node).clock().monotonic(simulation_.now());
    simulation_.after(work + hop * 2, [this, &one] { begin_request(one); });
  }

  const Flags& flags_;
  const bool sharded_;
  const ClientKind kind_ = static_cast<ClientKind>(flags_.at("kind"));
  const int64_t pipeline_ = flags_.at("pipeline");
  const std::string value_ = std::string(static_cast<size_t>(flags_.at("value-bytes")), 'x');
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::map<NodeId, std::vector<Connection*>> idle_;
  client::SlotLeaders leaders_;
  Random random_{1};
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
       {"nodes", "sharded", "kind", "clients", "pipeline", "value-bytes", "milliseconds",
        "request-ns", "apply-ns", "entry-ns", "event-ns", "turn-ns", "kib-ns", "sync-us"}) {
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
