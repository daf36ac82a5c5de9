// See rest_keeper.h.
#include "coterie/server/shard/groups/rest_keeper.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

namespace {
constexpr Duration rest_sweep_interval = milliseconds(180);  // and until the node's next turn
// Then a resting group gets a turn, for what nobody announces: a full disk, a step of the clocks.
constexpr unsigned sweeps_between_turns = 5;
}  // namespace

void RestKeeper::follow(const state::ShardMap& map) {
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

void RestKeeper::on_beat(NodeId from, const Payload& bytes) {
  // A claim may be kept for long, and must not hold on to all that has arrived with it.
  std::optional<Beat> beat = decode_message<Beat>(Payload::copy_of(bytes.view()));
  if (!beat)
    return world_.log(world::LogLevel::warning, fmt::format("malformed beat from node {}", from));
  beats_.on_beat(from, *std::move(beat), world_.now(), [this](GroupId group) {
    if (DataGroup* replica = replicas_.find(group)) replica->touch();
  });
}

void RestKeeper::begin_turn(Now now) {
  if (now.monotonic >= sweep_at_) sweep(now);
  if (!beats_.check_contacts(now.monotonic)) return;
  for (const auto& [group, replica] : replicas_.all()) replica->touch();
}

void RestKeeper::sweep(Now now) {
  sweep_at_ = now.monotonic + rest_sweep_interval;
  if (!beats_.has_started()) {
    if (!control_.has(Feature::baseline)) return;
    beats_.start(world_.entropy() | 1);
  }
  beats_.set_peers(control_.peers(), partners_);
  const bool gives_turns = ++sweeps_ % sweeps_between_turns == 0;
  for (const auto& [group, replica] : replicas_.all())
    gives_turns ? replica->touch() : replica->hear_beats();
  for (const auto& [group, link] : links_) {
    vouch_for_leader(group, *link, now);
    if (gives_turns) link->keep_alive(now);
  }
}

void RestKeeper::vouch_for_leader(GroupId group, GroupLink& link, Now now) {
  if (const IdleClaim* own = beats_.own_claim(group))
    link.on_claim(control_.options().node, *own, now);
  for (const auto& [node, claim] : beats_.claims_of_peers(group)) {
    if (claim.status.empty()) continue;
    const NodeBeats::Contact& contact = beats_.contact(node);
    if (!contact.link_broke) link.on_claim(node, claim, contact.heard_at);
  }
}

Instant RestKeeper::end_turn(Now now) {
  for (const auto& [node, beat] : beats_.take_due(now)) {
    if (world_.network().connected(node))
      world_.network().send(
          node, {node::encode_envelope({node::EnvelopeKind::of_beat}), encode_message(beat)});
  }
  return beats_.next_deadline();
}

}  // namespace coterie::shard
