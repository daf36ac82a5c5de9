// See sharding.h.
#include "coterie/server/shard/sharding.h"

#include <algorithm>

namespace coterie::shard {

namespace {
std::function<std::vector<NodeId>()> all_nodes_of(const NodeGroups& groups) {
  return [&groups] {
    std::vector<NodeId> all = groups.control().peers();
    all.push_back(groups.self());
    return all;
  };
}

Mover::Options mover_options(world::World& world, const NodeGroups& groups) {
  const auto log = [&world](bool is_warning, std::string_view line) {
    world.log(is_warning ? world::LogLevel::warning : world::LogLevel::info, line);
  };
  const node::ReplicaOptions& replica = groups.control().options().replica;
  // With small entries, as the simulator has them, pieces and batches are small too.
  BatchLimits limits;
  limits.piece_work =
      static_cast<size_t>(std::min<uint64_t>(limits.piece_work, replica.entry_bytes));
  limits.bytes = std::min(limits.bytes, 4 * replica.entry_bytes);
  return {log, all_nodes_of(groups),
          node::in_proportion(RouterOptions().patience, replica.raft.election_timeout_min), limits};
}

SlotRepair::Options repair_options(world::World& world, const NodeGroups& groups,
                                   Duration patience) {
  const auto warn = [&world](std::string_view line) { world.log(world::LogLevel::warning, line); };
  const auto all_nodes_are_up = [&groups] {
    return std::ranges::all_of(groups.control().status().members, [](const auto& member) {
      return member.read_replica || ((member.voter || member.standby) && !member.silent);
    });
  };
  return {warn, all_nodes_are_up, patience};
}
}  // namespace

Sharding::Sharding(world::World& world, NodeGroups& groups, ConnectionQueues& all_queues,
                   bool was_running)
    : queues(all_queues),
      mover(groups, queues.coordinator(), mover_options(world, groups)),
      watch(groups, queues, mover),
      repair(groups, queues.coordinator(),
             repair_options(world, groups, queues.options().patience)),
      subscribers(world, groups),
      loads(groups, queues.slot_uses(), all_nodes_of(groups)),
      reach(groups, was_running) {}

void Sharding::turn(Instant now) {
  subscribers.turn(now);
  mover.turn();
  watch.turn(now);
  repair.turn(now);
  loads.turn(now);
}

Instant Sharding::next_deadline() const {
  return std::min({mover.next_deadline(), subscribers.next_deadline(), loads.next_deadline()});
}

void Sharding::take_answers(node::Group::Answers& answers) {
  for (auto& answer : subscribers.take_answers()) answers.push_back(std::move(answer));
}

}  // namespace coterie::shard
