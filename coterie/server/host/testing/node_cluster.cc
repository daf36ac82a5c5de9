// See node_cluster.h.
#include "coterie/server/host/testing/node_cluster.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/containers/reclaim.h"

namespace coterie {

namespace {
sim::SimOptions seeded_world(const ClusterSetup& setup) {
  sim::SimOptions options = setup.world;
  options.seed = setup.seed;
  return options;
}
}  // namespace

void small_limits(node::NodeOptions& options) {
  options.log.segment_bytes = 64u << 10;
  options.replica.snapshot_log_bytes = 32u << 10;
  options.replica.keep_log_bytes = 4u << 10;
}

ClusterSetup linked_nodes(AdjustOptions adjust, uint64_t seed) {
  ClusterSetup setup{
      .seed = seed, .address = "host{}:1", .adjust = std::move(adjust), .patience = seconds(60)};
  setup.limits = [](node::NodeOptions& options) {
    options.asks_for_detours = true;
    options.log.segment_bytes = 256u << 10;
  };
  setup.prepare = [](NodeCluster& cluster) {
    cluster.simulation.run_for(seconds(3));
    for (const uint64_t id : {2, 3}) cluster.hand_over(id, 1);
    cluster.simulation.run_for(seconds(1));
    EXPECT_EQ(cluster.node(1).leader(), NodeId(1));
  };
  return setup;
}

ClusterSetup for_shards(uint64_t nodes, uint64_t seed, const AdjustOptions& limits) {
  ClusterSetup setup{.nodes = nodes, .seed = seed, .address = "host{}:1", .patience = seconds(90)};
  setup.limits = [limits](node::NodeOptions& options) {
    options.replica.snapshot_step_bytes_max = 2u << 10;
    options.replica.request_timeout = seconds(3);
    if (limits) limits(options);
  };
  setup.adjust = [nodes](auto& options) {
    options.replica.raft.witness &= options.node == NodeId(nodes);
  };
  setup.prepare = [](NodeCluster& cluster) {
    EXPECT_TRUE(cluster.becomes_ready(1));
    EXPECT_TRUE(cluster.set(1, "first", "value"));
    cluster.simulation.run_for(seconds(2));
  };
  return setup;
}

NodeCluster::NodeCluster(uint64_t nodes, uint64_t seed)
    : NodeCluster(ClusterSetup{.nodes = nodes, .seed = seed}) {}

NodeCluster::NodeCluster(const ClusterSetup& setup)
    : setup_(setup), simulation(seeded_world(setup)) {
  state::reclaim_all();  // what earlier tests have left to be freed would cause extra turns
  simulation.on_frame([this](NodeId, const std::vector<Payload>& parts) {
    for (const Payload& part : parts) sent_bytes += part.size();
  });
  for (uint64_t id = 1; id <= setup.nodes; ++id)
    options.named[NodeId(id)] = fmt::format(fmt::runtime(setup.address), id);
  if (setup.limits) setup.limits(options);
  for (uint64_t id = 1; id <= setup.nodes; ++id) start_first(id, false);
  if (setup.prepare) setup.prepare(*this);
}

void NodeCluster::start_first(uint64_t id, bool joins) {
  const auto make = [this, id, joins](world::World& world) -> std::unique_ptr<world::Process> {
    node::NodeOptions own = options;
    own.node = NodeId(id);
    own.joins = joins;
    if (joins) own.named = {{own.node, ""}};
    if (setup_.adjust) setup_.adjust(own);
    if (setup_.host) {
      ClusterSetup::Host host = setup_.host(world, own);
      nodes_[id] = host.node;
      return std::move(host.process);
    }
    auto process = std::make_unique<TestNode>(world, own);
    nodes_[id] = process->node();
    return process;
  };
  simulation.add_node(NodeId(id), make);
}

const node::Replica* NodeCluster::replica(uint64_t id) {
  const bool runs = simulation.process(NodeId(id)) != nullptr && nodes_.at(id) != nullptr;
  return runs ? node::inspect(control(id)) : nullptr;
}

std::vector<std::string> NodeCluster::files(uint64_t id, std::string_view suffix) {
  std::vector<std::string> names = disk(id).names();
  std::erase_if(names, [&](const std::string& name) { return !name.ends_with(suffix); });
  return names;
}

uint64_t NodeCluster::leader() {
  for (const auto& [id, address] : options.named) {
    const node::Replica* of = replica(id.value);
    if (of != nullptr && of->raft().role() == raft::Role::leader) return id.value;
  }
  return 0;
}

bool NodeCluster::agree() {
  std::optional<std::pair<Index, uint64_t>> first;
  for (const auto& [id, address] : options.named) {
    if (!simulation.running(id)) continue;
    const node::Replica* of = replica(id.value);
    if (of == nullptr) return false;
    const std::pair is{of->state().applied(), of->state().digest()};
    if (!first) first = is;
    if (*first != is) return false;
  }
  return first.has_value();
}

bool NodeCluster::whole() {
  for (const auto& [id, address] : options.named) {
    const node::Replica* of = replica(id.value);
    if (of == nullptr || !of->raft().may_vote() ||
        of->raft().membership().voters() != options.named.size())
      return false;
  }
  return leader() != 0 && agree();
}

bool NodeCluster::run_until(const std::function<bool()>& condition,
                            std::optional<Duration> at_most) {
  return simulation.run_until(condition, at_most.value_or(setup_.patience));
}

bool NodeCluster::elects() {
  return run_until([&] { return leader() != 0; });
}

bool NodeCluster::comes_to_agree() {
  return run_until([&] { return agree(); });
}

bool NodeCluster::becomes_whole() {
  return run_until([&] { return whole(); });
}

bool NodeCluster::becomes_ready(uint64_t id) {
  return run_until([&] { return node(id).status().ready; });
}

bool NodeCluster::comes_to_vote(uint64_t id) {
  return run_until([&] { return replica(id) != nullptr && machine(id).may_vote(); });
}

std::string NodeCluster::await_stop(uint64_t id, std::optional<Duration> at_most) {
  run_until([&] { return !simulation.running(NodeId(id)); }, at_most);
  return simulation.stop_reason(NodeId(id)).value_or("");
}

bool NodeCluster::Answer::has_come() const {
  return cluster->at(node) != nullptr && cluster->at(node)->replies.contains(ticket);
}

std::string NodeCluster::Answer::operator()() const {
  return has_come() ? cluster->at(node)->replies[ticket] : "";
}

void NodeCluster::post(uint64_t id, const Request& request) {
  simulation.poke(NodeId(id), [=, this] { request(node(id)); });
}

void NodeCluster::post(uint64_t id, const CommandWords& command) {
  simulation.poke(NodeId(id), [=, this] { at(id)->write(command); });
}

void NodeCluster::post(uint64_t id, uint64_t connection, const CommandWords& command,
                       const TestNode::Then& then) {
  simulation.poke(NodeId(id), [=, this] { at(id)->write(connection, command, then); });
}

NodeCluster::Answer NodeCluster::send(uint64_t id, const Request& request) {
  const auto ticket = std::make_shared<std::optional<node::Ticket>>();
  if (simulation.poke(NodeId(id), [=, this] { *ticket = request(node(id)); }))
    run_until([&] { return ticket->has_value(); });
  return {this, id, ticket->value_or(0)};
}

NodeCluster::Answer NodeCluster::send(uint64_t id, const CommandWords& command) {
  return send(id, [=, this](node::Node&) {
    const bool reads = command.definition().kind == state::CommandClass::read;
    return reads ? at(id)->read(++connections_, command) : at(id)->write(++connections_, command);
  });
}

std::string NodeCluster::await(const Answer& answer) {
  return answer.ticket != 0 && run_until([&] { return answer.has_come(); }) ? answer() : no_answer;
}

std::vector<std::string> NodeCluster::await_all(const std::vector<Answer>& answers) {
  std::vector<std::string> replies;
  replies.reserve(answers.size());
  for (const Answer& answer : answers) replies.push_back(await(answer));
  return replies;
}

std::string NodeCluster::ask(uint64_t id, const CommandWords& command) {
  return ask(id, [=, this](node::Node&) { return at(id)->write(1, command); });
}

std::string NodeCluster::read(uint64_t id, const CommandWords& command, bool stale) {
  return ask(id, [=, this](node::Node&) { return at(id)->read(1, command, stale); });
}

std::string NodeCluster::save(uint64_t id) {
  return ask(id, [](node::Node& node) { return node.save().value(); });
}

::testing::AssertionResult NodeCluster::set(uint64_t id, const std::string& key,
                                            const std::string& value) {
  const std::string reply = ask(id, {"set", key, value});
  if (reply == ok) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << reply << " from node " << id;
}

void NodeCluster::fill(uint64_t id, int writes, const std::string& prefix) {
  for (int i = 0; i < writes; ++i)
    ASSERT_TRUE(set(id, prefix + std::to_string(i % 50), std::string(2'000, 'x')));
}

void NodeCluster::hand_over(uint64_t from, uint64_t to) {
  simulation.poke(NodeId(from), [=, this] { node(from).transfer_leadership(NodeId(to)); });
}

void NodeCluster::change(const node::ShardChange& change) {
  const std::string plan = ask(1, [=](node::Node& node) { return node.shards()->change(change); });
  EXPECT_TRUE(plan.starts_with('$')) << plan;
}

bool NodeCluster::settles() {
  for (int i = 0; i < 600 && !(health() && health()->settled()); ++i)
    simulation.run_for(milliseconds(100));
  return health() && health()->settled();
}

bool NodeCluster::settles_after(const node::ShardChange& change) {
  this->change(change);
  return settles();
}

void NodeCluster::shard(uint32_t groups, std::optional<uint8_t> copies) {
  change({.count = groups, .copies = copies});
  simulation.run_for(seconds(8));
  EXPECT_TRUE(health() && health()->settled());
}

void NodeCluster::add(uint64_t id) { start_first(id, true); }

::testing::AssertionResult NodeCluster::stop(uint64_t id) {
  simulation.poke(NodeId(id), [this, id] {
    control(id).shut_down([this, id] { simulation.crash(NodeId(id)); });
  });
  const std::string reason = await_stop(id, seconds(5));
  if (simulation.running(NodeId(id)))
    return ::testing::AssertionFailure() << "node " << id << " does not end";
  if (reason.empty()) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "node " << id << " stopped by itself: " << reason;
}

void NodeCluster::restart(uint64_t id, const sim::CrashOptions& crash) {
  simulation.crash(NodeId(id), crash);
  simulation.start(NodeId(id));
}

void NodeCluster::restart_empty(uint64_t id) {
  simulation.wipe(NodeId(id));
  simulation.start(NodeId(id));
}

void NodeCluster::restart_all() {
  for (const NodeId id : simulation.nodes()) restart(id.value);
}

void NodeCluster::restart_all_empty() {
  for (const NodeId id : simulation.nodes()) restart_empty(id.value);
}

void NodeCluster::crash_all(const sim::CrashOptions& crash) {
  for (const NodeId id : simulation.nodes()) simulation.crash(id, crash);
}

void NodeCluster::start_all() {
  for (const NodeId id : simulation.nodes()) {
    if (!simulation.running(id)) simulation.start(id);
  }
}

void NodeCluster::set_sync_time(uint64_t id, Duration time, bool syncs_overlap) {
  sim::DiskOptions slow = disk(id).options();
  slow.syncs_overlap = syncs_overlap;
  slow.sync_delay = sim::Delay::constant(time);
  disk(id).set_options(slow);
}

void NodeCluster::cut(uint64_t one, uint64_t other) {
  simulation.block(NodeId(one), NodeId(other));
  simulation.block(NodeId(other), NodeId(one));
}

void NodeCluster::narrow(uint64_t bytes_per_second, uint64_t of, Duration round_trip) {
  sim::LinkOptions link;
  link.delay = sim::Delay::constant(round_trip / 2);
  link.bytes_per_second = bytes_per_second;
  for (const NodeId from : simulation.nodes()) {
    for (const NodeId to : simulation.nodes()) {
      if (from != to && (of == 0 || from.value == of || to.value == of))
        simulation.link(from, to).set_options(link);
    }
  }
}

WallTime NodeCluster::right_time() const {
  return {simulation.options().clock.start.ms + (simulation.now() - Instant{0}).ms()};
}

int64_t NodeCluster::lines_with(std::string_view text) const {
  return std::ranges::count_if(simulation.log_lines(),
                               [&](const sim::LogLine& line) { return line.text.contains(text); });
}

}  // namespace coterie
