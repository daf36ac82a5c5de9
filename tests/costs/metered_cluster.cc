// See metered_cluster.h.
#include "tests/costs/metered_cluster.h"

#include <deque>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/reply.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/served_test_util.h"
#include "tests/costs/metered_heap.h"

namespace coterie::costs {

namespace {

constexpr Duration patience = seconds(120);

// Null while a client or the test is at work.
const sim::Simulation* running = nullptr;

uint32_t node_in_its_turn() {
  if (running == nullptr || running->touched().empty()) return 0;
  return static_cast<uint32_t>(running->touched().back().value);
}

template <class Action>
auto with_running(const sim::Simulation* simulation, const Action& action) {
  const sim::Simulation* before = std::exchange(running, simulation);
  auto result = action();
  running = before;
  return result;
}

sim::SimOptions fast_machines() {
  sim::SimOptions options;
  const sim::Delay instant = sim::Delay::constant(microseconds(5));
  options.disk = {.write_delay = instant,
                  .sync_delay = sim::Delay::constant(microseconds(50)),
                  .read_delay = instant,
                  .name_delay = instant,
                  .bytes_per_second = 0};
  options.link.delay = sim::Delay::constant(microseconds(100));
  options.turn.quantum = instant;
  return options;
}

ClusterSetup as_in_production(const Shape& shape) {
  const auto limits = [shape](node::NodeOptions& options) {
    options.log.reuse_secret = 1;
    options.distant_from = node::usual_distant_from;
    options.log.wide_sectors = true;
    options.log.reserve_bytes = store::reserve_for_segments(options.log.segment_bytes);
    options.replica.tiering.on = shape.tiered;
    // Not 0, which is a mode for tests that looks at every key after each write.
    options.replica.tiering.cache_bytes = shape.tiered ? std::optional<uint64_t>(1) : std::nullopt;
    options.replica.tiering.first_scrub = seconds(3'600);
  };
  return {.nodes = shape.nodes,
          .world = fast_machines(),
          .address = "node-{}:7579",
          .limits = limits,
          .host = trial::served_node};
}

}  // namespace

struct MeteredCluster::Parts {
  struct Connection {
    NodeId node;
    trial::ServedNode::ConnectionNumber number = 0;
    size_t awaited = 0;
    resp::ReplyParser parser = resp::ReplyParser();
  };

  explicit Parts(const Shape& shape) : cluster(as_in_production(shape)) {}

  trial::ServedNode& at(uint64_t node) { return *trial::served_at(simulation, NodeId(node)); }
  bool leads(uint64_t node, GroupId id) {
    const node::Group* group = at(node).group(id);
    return group != nullptr && node::inspect(group)->raft().committed_in_term() &&
           node::inspect(group)->raft().role() == raft::Role::leader;
  }

  bool run_until(const std::function<bool()>& condition, Duration at_most) {
    return with_running(&simulation, [&] {
      return simulation.run_until([&] { return with_running(nullptr, condition); }, at_most);
    });
  }

  std::deque<Connection> connections;  // outlive the nodes
  Totals totals;
  NodeCluster cluster;
  sim::Simulation& simulation = cluster.simulation;
};

MeteredCluster::MeteredCluster(const Shape& shape) : parts_(std::make_unique<Parts>(shape)) {
  set_heap_owner(node_in_its_turn);
  parts_->simulation.on_frame([this](NodeId, const std::vector<Payload>& frame) {
    parts_->totals.sent_bytes += world::frame_header_bytes;
    for (const Payload& part : frame) parts_->totals.sent_bytes += part.size();
  });
  run_for(seconds(4));
  for (uint32_t node = 2; node <= shape.nodes; ++node) {
    if (parts_->leads(node, state::control_group))
      ask(connect(node), {{"COTERIE", "TRANSFER", "1"}});
  }
  run_for(seconds(1));
  COTERIE_ASSERT(parts_->leads(1, state::control_group));
  if (shape.groups == 0) return;
  ask(connect(1), {{"COTERIE", "SHARD", "ADD", "TOTAL", std::to_string(shape.groups)}});
  node::Shards& shards = *parts_->at(1).sharded()->shards();
  for (int tries = 0; !shards.health() || !shards.health()->settled(); ++tries) {
    COTERIE_ASSERT(tries < 60);
    run_for(seconds(1));
  }
  run_for(seconds(5));  // for the planned leaders to take over
}

MeteredCluster::~MeteredCluster() = default;

MeteredCluster::Client MeteredCluster::connect(uint32_t node) {
  Parts::Connection& connection = parts_->connections.emplace_back(Parts::Connection{NodeId(node)});
  const auto receive = [this, &connection](const std::string& bytes, bool /*closed*/) {
    parts_->totals.reply_bytes += bytes.size();
    with_running(nullptr, [&] { return connection.parser.feed(bytes), true; });
  };
  parts_->simulation.poke(connection.node, [&] {
    connection.number = parts_->at(node).connect("127.0.0.1:50000", receive);
  });
  COTERIE_ASSERT(parts_->run_until([&] { return connection.number != 0; }, patience));
  return parts_->connections.size() - 1;
}

void MeteredCluster::send(Client client, const Pipeline& pipeline) {
  ReplyBuilder out;  // a request has the form of a reply
  for (const Words& words : pipeline) {
    out.array(words.size());
    for (const std::string& word : words) out.bulk(word);
  }
  Parts::Connection& connection = parts_->connections[client];
  connection.awaited += pipeline.size();
  parts_->simulation.poke(connection.node, [this, &connection, bytes = out.take()] {
    parts_->at(connection.node.value).bytes(connection.number, bytes.view());
  });
}

resp::Value MeteredCluster::receive(Client client) {
  Parts::Connection& connection = parts_->connections[client];
  resp::Value result;
  const auto has_all = [&] {
    for (; connection.awaited > 0; --connection.awaited) {
      std::optional<resp::Value> reply = connection.parser.next().value();
      if (!reply) return false;
      if (!result.is_error()) result = *std::move(reply);
    }
    return true;
  };
  if (parts_->run_until(has_all, patience)) return result;
  return {resp::Value::Kind::error, 0, "no reply", {}};
}

resp::Value MeteredCluster::ask(Client client, const Pipeline& pipeline) {
  send(client, pipeline);
  return receive(client);
}

void MeteredCluster::warm_up(Client client) {
  for (int i = 0; i < 80; ++i) ask(client, {{"DEL", fmt::format("absent{}", i)}});
}

void MeteredCluster::set_round_trip(Duration time) {
  sim::LinkOptions links = parts_->simulation.options().link;
  links.delay = sim::Delay::constant(Duration{time.ns / 2});
  parts_->simulation.set_links(links);
  run_for(seconds(time < node::usual_distant_from ? 2 : 7));  // until the nodes have measured it
}

void MeteredCluster::run_for(Duration time) {
  parts_->run_until([] { return false; }, time);
}

Totals MeteredCluster::totals() const {
  Totals totals = parts_->totals;
  totals.time = parts_->simulation.now() - Instant{0};
  for (const NodeId node : parts_->simulation.nodes()) {
    const sim::DiskCounters& disk = parts_->simulation.disk(node).counters();
    totals.syncs += disk.syncs;
    totals.read_bytes += disk.read_bytes;
    totals.written_bytes += disk.written_bytes;
  }
  return totals;
}

std::string MeteredCluster::key_led_by(uint32_t leader, const std::string& prefix,
                                       size_t which) const {
  std::vector<const state::SlotSet*> slots;
  for (const GroupId group : parts_->at(leader).groups()) {
    const auto& shard = node::inspect(parts_->at(leader).group(group))->state().data().shard;
    if (parts_->leads(leader, group) && shard != nullptr && shard->owned.any())
      slots.push_back(&shard->owned);
  }
  if (parts_->at(leader).groups().size() == 1) return prefix;
  COTERIE_ASSERT(!slots.empty());
  for (int number = 0;; ++number) {
    std::string key = prefix + std::to_string(number);
    if (slots[which % slots.size()]->test(state::key_slot(key))) return key;
  }
}

}  // namespace coterie::costs
