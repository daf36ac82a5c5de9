// See replica.h. What a replica does for its stored values (tiering/tiering.h).
#include <algorithm>
#include <string>
#include <utility>

#include "coterie/server/node/replica/memory_ceiling.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::node {

std::shared_ptr<Tiering> make_tiering(GroupIo& io, const store::Log& log,
                                      const ReplicaOptions& options) {
  const NodeCeiling ceiling{std::max(options.memory_ceiling, options.ceiling_of_node),
                            options.ceiling_percent};
  return std::make_shared<Tiering>(
      TieringIo{io.disk(), [&log] { return log.keys(); }, [&io] { return io.entropy(); },
                [&io](world::LogLevel level, const std::string& line) { io.log(level, line); },
                [&io](const std::string& reason) { io.stop(reason); },
                io.group() == only_group ? "" : file_of_group(io.group(), ""),
                log.has_wide_sectors(), options.codec},
      options.tiering, ceiling.bytes(), log.reserve_bytes());
}

void Replica::on_values(NodeId from, NodeMessage&& message) {
  constexpr uint64_t queued_bytes_max = 8u << 20;  // the peer asks again
  ValueExchange& exchange = core_.tiering->exchange();
  if (const auto* sent = std::get_if<ValuesSent>(&message)) {
    exchange.on_sent(from, *sent, core_.io.now().monotonic);
  } else if (core_.io.queued_bytes(from) <= queued_bytes_max) {
    exchange.on_wanted(from, std::get<ValuesWanted>(std::move(message)));
  }
}

// Once such a write is in the log, this replica cannot get past it.
bool Replica::needs_lost_value(const state::CommandDefinition& definition, uint8_t db,
                               std::span<const std::string_view> args) const {
  if (!core_.tiering->store().values()->is_beyond_repair || core_.state.keys_dropped())
    return false;
  // The end of a transaction must reach the log, where the guard stops only a part of it.
  if (core_.tiering->store().values()->has_no_peers && core_.state.has(Feature::lone_lost_values) &&
      (definition.number == state::number::shard_operation ||
       definition.number == state::number::parallel_commit))
    return false;
  state::WantedValues wanted;
  state::want_values(core_.state.data(), definition, db, args, wanted);
  return wanted.are_beyond_repair();
}

void Replica::name_lost_keys(Instant now) {
  if (lost_keys_.step(core_.state, core_.tiering->store().damaged().size(), now) &&
      !lost_keys_.names().empty()) {
    core_.io.log(world::LogLevel::error,
                 "no peer has supplied the damaged values of these keys: " + lost_keys_.names());
  }
  if (lost_keys_.is_searching()) core_.io.want_turn();
}

void Replica::exchange_values(Now now) {
  ValueExchange& exchange = core_.tiering->exchange();
  const NodeId self = core_.options.raft.node, leader = core_.raft.leader();
  std::vector<NodeId> peers;
  if (leader && leader != self) peers.push_back(leader);
  for (const raft::Member& member : core_.raft.membership().members) {
    if (member.node != self && member.node != leader) peers.push_back(member.node);
  }
  const bool was_beyond_repair = core_.tiering->store().values()->is_beyond_repair;
  exchange.turn(peers, core_.raft.may_vote(), catch_up_.slows_writers() ? 0 : copy_rate_,
                now.monotonic);
  for (const auto& [to, message] : exchange.take_messages())
    core_.io.send(to, encode_frame(message));
  if (!core_.tiering->store().values()->is_beyond_repair) return;
  if (!was_beyond_repair) core_.io.want_turn();  // requests have waited for that result
  if (!was_beyond_repair) lost_keys_ = {};
  name_lost_keys(now.monotonic);
  const Index next = core_.state.applied().next();
  if (was_beyond_repair && core_.tiering->holds_entries() &&
      std::exchange(stuck_at_, next) != next) {
    core_.io.log(
        world::LogLevel::error,
        "entry " + std::to_string(next.value) +
            " waits for a damaged value that no peer has supplied (docs/operate/tiering.md)");
  }
  if (!proposer_.leads() || core_.raft.hands_over() ||
      !(core_.tiering->holds_entries() || core_.tiering->has_lost_values(now.monotonic)))
    return;
  // The one with the longest log, since another may need this replica's damaged snapshot to catch up.
  std::pair<Index, NodeId> successor;
  for (const auto& [peer, refusal] : exchange.refusals()) {
    const auto progress = core_.raft.progress().find(peer);
    if (refusal.may_vote && !refusal.has_damage && progress != core_.raft.progress().end() &&
        !progress->second.member.witness && progress->second.match > successor.first)
      successor = {progress->second.match, peer};
  }
  if (successor.second) transfer_leadership(successor.second);
}

bool Replica::wants_tiering() const {
  const TieringOptions& options = core_.options.tiering;
  if (options.on || !core_.state.has(Feature::baseline)) return options.on;
  const bool is_data_group = core_.options.remote_sessions != nullptr;
  return state::borrows_disks(core_.state.data()) ||
         (is_data_group && options.memory != nullptr && options.memory->is_in_force) ||
         (core_.state.settings().tiering && core_.tiering->is_needed(core_.state));
}

void Replica::tend_values(Now now) {
  if (const auto& node = core_.options.tiering.memory;
      node && core_.options.remote_sessions == nullptr)
    node->is_in_force = core_.state.settings().tiering;
  ceiling().heard_tiering(core_.options.raft.node, wants_tiering());
  Tiering& tiering = *core_.tiering;
  tiering.store().values()->has_no_peers = core_.raft.membership().members.size() == 1;
  tiering.store().files().set_compression(snapshotter_.compresses() &&
                                          core_.state.has(Feature::baseline));
  if (!tiering.exchange().is_idle()) exchange_values(now);
  if (tiering.is_in_use(core_.state) &&
      tiering.end_turn(core_.state, core_.pressure, snapshotter_.disk_budget().is_tight(),
                       now.monotonic))
    core_.io.want_turn();
}

// The other voters must be a majority by themselves. Of two damaged replicas, the lower node goes first.
bool Replica::needs_new_copy() const {
  const auto& refusals = core_.tiering->exchange().refusals();
  if (refusals.empty() || proposer_.leads() || !core_.raft.leader()) return false;
  const NodeId self = core_.options.raft.node;
  size_t others = 0;
  for (const raft::Member& member : core_.raft.membership().members) {
    if (member.node == self || !member.voter) continue;
    const auto found = refusals.find(member.node);
    if (found == refusals.end() || !found->second.may_vote ||
        (found->second.has_damage && (member.node < self || member.node == core_.raft.leader())))
      return false;
    ++others;
  }
  return others >= core_.raft.membership().majority() &&
         core_.tiering->has_lost_values(core_.io.now().monotonic);
}

TieringStatus Replica::tiering_status() const { return core_.tiering->status(core_.state); }

}  // namespace coterie::node
