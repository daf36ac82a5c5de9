// See heartbeat_exchange.h.
#include "coterie/server/shard/groups/heartbeat_exchange.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

namespace {
constexpr Duration quiescent_sweep_interval = milliseconds(180);  // and until the node's next turn
// Then a quiescent group gets a turn, for what nobody announces: a full disk, a step of the clocks.
constexpr unsigned sweeps_between_turns = 5;
}  // namespace

void HeartbeatExchange::follow(const state::ShardMap& map) {
  const NodeId self = control_.options().node;
  partners_.clear();
  for (const state::GroupRecord& record : map.groups) {
    if (std::ranges::count(record.members, self) + std::ranges::count(record.nodes, self) == 0 &&
        record.witness != self)
      continue;
    if (record.witness) partners_.insert(record.witness);
    partners_.insert(record.members.begin(), record.members.end());
    partners_.insert(record.nodes.begin(), record.nodes.end());
  }
  sweep_at_ = Instant{INT64_MIN};
}

void HeartbeatExchange::on_heartbeat(NodeId from, const Payload& bytes) {
  // A report may be kept for long, and must not hold on to all that has arrived with it.
  std::optional<NodeHeartbeat> heartbeat =
      decode_message<NodeHeartbeat>(Payload::copy_of(bytes.view()));
  if (!heartbeat)
    return world_.log(world::LogLevel::warning, fmt::format("malformed beat from node {}", from));
  heartbeats_.on_heartbeat(from, *std::move(heartbeat), world_.now(), [this](GroupId group) {
    if (DataGroup* replica = replicas_.find(group)) replica->touch();
  });
}

void HeartbeatExchange::begin_turn(Now now) {
  if (now.monotonic >= sweep_at_) sweep(now);
  if (!heartbeats_.check_contacts(now.monotonic)) return;
  for (const auto& [group, replica] : replicas_.all()) replica->touch();
}

void HeartbeatExchange::sweep(Now now) {
  sweep_at_ = now.monotonic + quiescent_sweep_interval;
  if (!heartbeats_.has_started()) {
    if (!control_.has(Feature::baseline)) return;
    heartbeats_.start(world_.entropy() | 1);
  }
  heartbeats_.set_peers(control_.peers(), partners_);
  const bool gives_turns = ++sweeps_ % sweeps_between_turns == 0;
  for (const auto& [group, replica] : replicas_.all())
    gives_turns ? replica->touch() : replica->hear_heartbeats();
  for (const auto& [group, link] : links_) {
    vouch_for_leader(group, *link, now);
    if (gives_turns) link->keep_alive(now);
  }
}

void HeartbeatExchange::vouch_for_leader(GroupId group, GroupLink& link, Now now) {
  if (const IdleReport* own = heartbeats_.own_idle_report(group))
    link.on_idle_report(control_.options().node, *own, now);
  for (const auto& [node, idle_report] : heartbeats_.idle_reports_of_peers(group)) {
    if (idle_report.status.empty()) continue;
    const NodeHeartbeats::Contact& contact = heartbeats_.contact(node);
    if (!contact.link_broke) link.on_idle_report(node, idle_report, contact.heard_at);
  }
}

Instant HeartbeatExchange::end_turn(Now now) {
  for (const auto& [node, heartbeat] : heartbeats_.take_due(now)) {
    if (world_.network().connected(node))
      world_.network().send(node, {node::encode_envelope({node::EnvelopeKind::of_node_heartbeat}),
                                   encode_message(heartbeat)});
  }
  return heartbeats_.next_deadline();
}

}  // namespace coterie::shard
