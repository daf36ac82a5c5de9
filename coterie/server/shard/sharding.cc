// See sharding.h.
#include "coterie/server/shard/sharding.h"

#include <algorithm>

namespace coterie::shard {

namespace {
RouterOptions router_options(world::World& world, const node::ReplicaOptions& replica,
                             node::ClientSink& clients, bool was_running) {
  const Duration election_timeout = replica.raft.election_timeout_min;
  return {.run = world.entropy(),
          .request_timeout = replica.request_timeout,
          .patience = node::in_proportion(RouterOptions().patience, election_timeout),
          .linger = milliseconds(1),
          .clients = &clients,
          .follows_direct_requests = was_running};
}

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

Sharding::Sharding(world::World& world, NodeGroups& groups, node::ClientSink& clients,
                   bool was_running)
    : options(router_options(world, groups.control().options().replica, clients, was_running)),
      lanes(groups, options),
      mover(groups, lanes.coordinator(), mover_options(world, groups)),
      backups(groups, lanes.coordinator(), options,
              groups.control().options().replica.snapshot_step_bytes_max,
              [&groups](GroupId group) {
                node::Replica* replica = groups.replica_of(group);
                return replica == nullptr ? nullptr : &replica->backup_readers();
              }),
      watch(groups, lanes, mover),
      repair(groups, lanes.coordinator(), repair_options(world, groups, options.patience)),
      subscribers(world, groups),
      loads(groups, lanes.slot_uses(), all_nodes_of(groups)),
      reach(groups, was_running) {}

void Sharding::turn(Instant now) {
  subscribers.turn(now);
  mover.turn();
  backups.turn();
  watch.turn(now);
  repair.turn(now);
  loads.turn(now);
  lanes.turn();
}

Instant Sharding::next_deadline() const {
  if (lanes.has_work()) return Instant{INT64_MIN};
  return std::min({lanes.next_deadline(), mover.next_deadline(), subscribers.next_deadline(),
                   backups.next_deadline(), loads.next_deadline()});
}

void Sharding::take_answers(node::Group::Answers& answers) {
  for (auto& answer : lanes.take_answers()) answers.push_back(std::move(answer));
  for (auto& answer : subscribers.take_answers()) answers.push_back(std::move(answer));
  for (auto& answer : backups.take_answers()) answers.push_back(std::move(answer));
}

}  // namespace coterie::shard
