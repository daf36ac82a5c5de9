// A simulated cluster for tests of NodeGroups. Its nodes have no router and no controller: the test writes
// the shard map, and sends plain commands to the groups.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard::testing {

class GroupsNode final : public world::Process, public node::ClientSink {
 public:
  GroupsNode(world::World& world, const node::NodeOptions& options)
      : control(node::ControlGroup::start(world, options, *this, tickets)->release()),
        groups(world, held, *control, *this, tickets),
        world_(world) {
    held[state::control_group].reset(control);
    if (const Result<void> opened = groups.open(); !opened) world.stop(opened.error().message);
  }

  void on_reply(node::Ticket, Reply) override {}
  void on_gap(node::Gap gap) override { gaps += gap == node::Gap::commands_and_messages ? 1 : 0; }
  void on_published(const Payload&, const Payload& message) override {
    published.push_back(message.text());
  }
  void on_frame(NodeId from, Payload frame) override {
    if (node::has_envelope(frame)) return groups.on_frame(from, std::move(frame));
    control->on_frame(from, frame);
  }
  void on_link(NodeId peer, world::LinkChange change) override {
    for (const auto& [id, group] : held) group->on_link(peer, change);
    groups.on_link(peer, change);
  }
  void on_wake() override {}
  void end_turn() override {
    groups.follow_map();
    groups.begin_turn();
    groups.run_replicas();
    node::Group::Answers replies = control->run_turn();
    groups.take_control_replies(replies);
    control->end_turn();
    groups.take_replies();
    const Instant next = groups.finish_turn();
    if (next <= world_.now().monotonic) return world_.want_turn();
    world_.wake_at(std::min(next, control->wakes_at()));
  }

  node::Tickets tickets;
  node::GroupMap held;
  node::ControlGroup* control;
  NodeGroups groups;
  std::vector<std::string> published;
  int gaps = 0;  // in those

 private:
  world::World& world_;
};

inline std::vector<NodeId> node_ids(const std::vector<uint64_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

class GroupsCluster : public NodeCluster {
 public:
  static constexpr GroupId group{2};  // the first that is added
  using Answer = std::shared_ptr<std::optional<std::string>>;

  explicit GroupsCluster(uint64_t nodes, uint64_t seed = 1, uint16_t level = feature_level_known)
      : NodeCluster({.nodes = nodes,
                     .seed = seed,
                     .address = "node{}:1",
                     .limits =
                         [level](node::NodeOptions& all) {
                           all.replica.feature_level = level;
                           all.log.segment_bytes = 64u << 10;
                           all.replica.snapshot_log_bytes = 16u << 10;
                           all.replica.keep_log_bytes = 2u << 10;
                           all.replica.catch_up_log_bytes = 8u << 10;
                           all.replica.memory_ceiling = 8ull << 30;
                         },
                     .patience = seconds(60),
                     .host =
                         [](world::World& world, const node::NodeOptions& own) {
                           return ClusterSetup::Host{std::make_unique<GroupsNode>(world, own)};
                         }}) {
    EXPECT_TRUE(run_until([&] { return at(1)->control->not_ready_reason().empty(); }));
  }

  GroupsNode* at(uint64_t id) { return NodeCluster::at<GroupsNode>(id); }

  Answer send(uint64_t through, GroupId to, const state::CommandDefinition& command,
              const std::vector<std::string>& words, CallId* call = nullptr) {
    auto answer = std::make_shared<std::optional<std::string>>();
    simulation.poke(NodeId(through), [=, this, &command] {
      const std::vector<std::string_view> args(words.begin(), words.end());
      const CallId id = at(through)->groups.write(
          to, command, args, [answer](const Reply& reply) { *answer = reply.text(); });
      if (call != nullptr) *call = id;
    });
    return answer;
  }
  Answer send(uint64_t through, const std::string& command, const std::vector<std::string>& words,
              CallId* call = nullptr) {
    return send(through, group, *state::find_command(command), words, call);
  }
  std::string await(const Answer& answer) {
    run_until([&] { return answer->has_value(); });
    return answer->value_or("no answer");
  }
  std::string ask(uint64_t through, const std::string& command,
                  const std::vector<std::string>& words) {
    return await(send(through, command, words));
  }

  void change_map(uint64_t through, const std::function<void(state::ShardMap&)>& change) {
    for (int attempt = 0; attempt < 50; ++attempt) {
      const state::ShardMap* current = at(through)->groups.map();
      state::ShardMap next = current == nullptr ? state::unsharded_map() : *current;
      ++next.version;
      change(next);
      const std::string operation = state::encode(state::Operation{state::SetMap{next}}).text();
      if (await(send(through, state::control_group,
                     *state::command_by_number(state::number::shard_operation), {operation})) ==
          ":1\r\n")
        return;
    }
    ADD_FAILURE() << "the map cannot be changed";
  }
  void add_group(const std::vector<uint64_t>& nodes, uint64_t through = 1) {
    change_map(through, [&](state::ShardMap& map) {
      map.last_group = map.last_group.next();
      state::GroupRecord record{
          .id = map.last_group, .founders = node_ids(nodes), .nodes = node_ids(nodes)};
      std::ranges::sort(record.founders);
      map.groups.push_back(record);
    });
  }
  // Adds the first group, and waits until it is there.
  bool founds(const std::vector<uint64_t>& nodes) {
    add_group(nodes);
    return settles_on(nodes);
  }

  void move_group(const std::vector<uint64_t>& nodes, uint64_t through) {
    change_map(through, [&](state::ShardMap& map) { map.find(group)->nodes = node_ids(nodes); });
  }

  // Lets the group serve reads.
  void give_catalog() {
    const state::Operation catalog = state::SetCatalog{
        group, 1, state::encode_catalog(node::live_state(at(1)->control)->data())};
    await(send(1, group, *state::command_by_number(state::number::shard_operation),
               {state::encode(catalog).text()}));
  }
  Answer send_get(uint64_t through, bool at_any_replica) {
    auto answer = std::make_shared<std::optional<std::string>>();
    simulation.poke(NodeId(through), [=, this] {
      const std::string_view key = "key";
      at(through)->groups.read(group,
                               {.command = state::find_command("get"),
                                .args = {&key, 1},
                                .at_any_replica = at_any_replica},
                               [answer](const Reply& reply) { *answer = reply.text(); });
    });
    return answer;
  }

  // Of the running nodes just these hold a replica, all maps say so, and the first leads.
  bool is_on(const std::vector<uint64_t>& nodes, GroupId which = group) {
    const std::vector<NodeId> wanted = node_ids(nodes);
    for (const auto& [id, address] : options.named) {
      if (!simulation.running(id)) continue;
      const NodeGroups& groups = at(id.value)->groups;
      const state::GroupRecord* record = groups.map() ? groups.map()->find(which) : nullptr;
      if (record == nullptr || !std::ranges::is_permutation(record->members, wanted) ||
          groups.leader(which) != wanted.front() || groups.replicas().deletes_files() ||
          groups.replicas().all().contains(which) != (std::ranges::count(wanted, id) > 0))
        return false;
    }
    return true;
  }
  bool settles_on(const std::vector<uint64_t>& nodes, GroupId which = group) {
    return run_until([&] { return is_on(nodes, which); }, seconds(120));
  }
  uint64_t leader() {
    for (const auto& [id, address] : options.named) {
      if (simulation.running(id) && std::ranges::count(at(id.value)->groups.led_here(), group) > 0)
        return id.value;
    }
    return 0;
  }
  size_t files_of_groups(uint64_t id) {
    return static_cast<size_t>(std::ranges::count_if(
        simulation.disk(NodeId(id)).names(),
        [](const std::string& name) { return parse_file_of_group(name).has_value(); }));
  }
};

}  // namespace coterie::shard::testing
