// See nodes.h.
#include "coterie/course/lab_runner/nodes.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/course/lab_runner/store.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/tools/picture/layout.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::lab {

namespace {

constexpr Duration bootstrap_most = seconds(100);
constexpr uint64_t segment_kib = 16;  // of the log: a lab writes little

trial::Plan plan_of(const NodesOptions& options) {
  trial::Plan plan;
  plan.seed = options.seed;
  plan.nodes = options.count;
  plan.knobs.request_timeout_ms = static_cast<uint64_t>(options.patience.ms());
  plan.knobs.segment_kib = segment_kib;
  return plan;
}

Reply reply_of(const workload::Answer& answer) {
  if (!answer.value) return {};
  const resp::Value& value = *answer.value;
  if (value.is_error()) {
    const bool refused = value.text.starts_with("CLUSTERDOWN");
    return {refused ? checker::Outcome::failed : checker::Outcome::unknown, value.text};
  }
  const bool number = value.kind == resp::Value::Kind::integer;
  return {checker::Outcome::ok, number ? std::to_string(value.integer) : value.text};
}

}  // namespace

Nodes::Nodes(const NodesOptions& options)
    : options_(options), plan_(plan_of(options)), world_(trial::simulation_options(plan_)) {
  for (uint64_t id = 1; id <= options.count; ++id) {
    world_.add_node(NodeId(id), [this, id](world::World& world) {
      node::NodeOptions node = trial::node_options(plan_, NodeId(id));
      node.replica.raft.heartbeat_interval = options_.heartbeat;
      return std::make_unique<trial::ServedNode>(world, node, trial::connection_limits(plan_));
    });
  }
  found();
  world_.set_links(options_.link);
  if (!options_.watched) return;
  trial::RecordingOptions recording;
  recording.from = world_.now();
  recording_.emplace(world_, recording);
}

bool Nodes::leads(NodeId node) {
  const raft::Raft* raft = trial::raft_of(world_, node);
  return raft != nullptr && raft->committed_in_term();
}

// Whoever the nodes elect hands over to the one that is wanted.
void Nodes::found() {
  const auto wait_for = [this](const auto& condition) {
    const bool came = world_.run_until(condition, bootstrap_most);
    COTERIE_ASSERT(came);
  };
  NodeId first;
  wait_for([&] {
    for (const NodeId node : world_.nodes())
      if (leads(node)) first = node;
    return static_cast<bool>(first);
  });
  if (!options_.leader || first == options_.leader) return;
  world_.poke(first, [&] {
    static_cast<trial::ServedNode*>(world_.process(first))
        ->node()
        ->transfer_leadership(options_.leader);
  });
  wait_for([&] { return leads(options_.leader); });
}

trial::SimClient& Nodes::free_client(NodeId node) {
  std::vector<std::unique_ptr<trial::SimClient>>& clients = clients_[node];
  for (const auto& client : clients)
    if (!client->busy()) return *client;
  const auto number = static_cast<uint32_t>(100 * node.value + clients.size());
  clients.push_back(std::make_unique<trial::SimClient>(world_, number, std::vector{node},
                                                       mix_seed(options_.seed, number)));
  return *clients.back();
}

void Nodes::ask(NodeId node, std::vector<std::string> words, Heard heard, bool own_memory) {
  trial::SimClient& client = free_client(node);
  workload::Step step;
  step.words = std::move(words);
  step.patience = options_.patience * 10;  // the node answers sooner
  const auto told = [heard = std::move(heard)](const workload::Answer& answer) {
    heard(reply_of(answer));
  };
  if (!own_memory) return client.command(step, told);
  workload::Step before = step;
  before.words = {"READONLY"};  // holds for the connection
  step.same_connection = true;
  client.command(before, [&client, step = std::move(step), told](const workload::Answer&) {
    client.command(step, told);
  });
}

std::string Nodes::held(NodeId id, std::string_view key) {
  const node::ControlGroup* node = trial::node_of(world_, id);
  if (node == nullptr || node::inspect(node) == nullptr) return "";
  const std::string_view args[] = {key};
  const auto reply = node::inspect(node)->state().read(*state::find_command("GET"), 0, args);
  return reply_text(reply.view());
}

bool Nodes::alike() {
  std::optional<uint64_t> digest;
  Index applied;
  for (const NodeId id : world_.nodes()) {
    const node::ControlGroup* node = trial::node_of(world_, id);
    if (node == nullptr || node::inspect(node) == nullptr) return false;
    const state::State& state = node::inspect(node)->state();
    if (digest && (state.applied() != applied || state.digest() != *digest)) return false;
    applied = state.applied();
    digest = state.digest();
  }
  return true;
}

picture::Run Nodes::finish(std::vector<picture::ClientOperation> operations,
                           picture::Verdict verdict) {
  COTERIE_ASSERT(recording_.has_value());
  picture::Run run = recording_->finish(std::move(operations), std::move(verdict));
  // Who hears whom is the subject.
  run.disk.clear();
  run.clocks.clear();
  std::erase_if(run.messages, [](const picture::Message& one) { return one.kind == "hello"; });
  picture::begin_at_zero(run);
  return run;
}

}  // namespace coterie::lab
