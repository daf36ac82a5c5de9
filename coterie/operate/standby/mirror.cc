// See mirror.h.
#include "coterie/operate/standby/mirror.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/operate/backup/group_shipper.h"
#include "coterie/operate/backup/log_replay.h"
#include "coterie/operate/backup/points.h"
#include "coterie/operate/backup/snapshot_reader.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::standby {

namespace {

using backup::NodeReader;
using backup::Piece;

// The link between two regions is long.
constexpr int snapshot_pieces_under_way = 8;
constexpr size_t group_pieces_under_way = 32;

struct KeptGroups final : backup::GroupTaker {
  Result<void> take(GroupId group, state::State state) override {
    groups.insert_or_assign(group, std::move(state));
    return {};
  }
  Groups groups;
};

}  // namespace

Result<Mirror> Mirror::load(NodeReader& reader,
                            const std::function<Result<void>(uint64_t)>& meanwhile) {
  COTERIE_TRY(piece, reader.snapshot());
  const node::BackupPiece first = piece.about;
  if (first.sharded && first.point.empty()) {
    return fail(Fault::refused,
                reader.address() + ": a sharded cluster needs feature level 13: upgrade all nodes");
  }
  KeptGroups kept;
  backup::SnapshotData data(kept);
  int asked = 0;
  for (uint64_t bytes = 0; !piece.about.last || !piece.data.empty(); --asked) {
    for (; asked < snapshot_pieces_under_way; ++asked) COTERIE_CHECK(reader.ask_next());
    if (!piece.data.empty()) COTERIE_CHECK(data.feed(piece.data));
    COTERIE_CHECK(meanwhile(bytes += piece.data.size()));
    COTERIE_TRY(next, reader.receive());
    piece = std::move(next);
  }
  for (; asked > 0; --asked) COTERIE_CHECK(reader.receive());
  COTERIE_CHECK(data.finish(first.position, piece.about.digest));

  Mirror mirror;
  mirror.groups_ = std::move(kept.groups);
  mirror.until_ms_ = first.until_ms;
  mirror.ends_[state::control_group] = {state::control_group, {}, first.position};
  for (const node::GroupPosition& place : first.point) mirror.ends_[place.group] = place;
  return mirror;
}

Result<void> Mirror::advance(NodeReader& reader, const backup::Source& clock) {
  const auto is_sharded = [this] {
    return groups_.at(state::control_group).data().shard != nullptr;
  };
  if (!is_sharded()) {
    Result<void> followed = follow_log(reader, clock.now());
    if (followed ? !is_sharded()
                 : !followed.error().message.ends_with(node::sharded_cluster_has_no_log))
      return followed;
  }
  return follow_groups(reader, clock);
}

// On a new connection the last entry is read again, to see that the node has the same one.
Result<void> Mirror::follow_log(NodeReader& reader, Instant now) {
  node::LogPosition& last = ends_.at(state::control_group).position;
  const auto other_history = [&] {
    return fail(Fault::not_found, reader.address() + ": the cluster has lost the end of its log");
  };
  const auto take = [&](const Entry& entry) -> Result<bool> {
    if (!is_linked_) {
      is_linked_ = last.is_same_entry(node::LogPosition::of(entry));
      if (!is_linked_) return other_history();
      return true;
    }
    if (entry.index != last.index.next())
      return fail(Fault::corrupt, reader.address() + ": its entries are out of order");
    apply(state::control_group, entry);
    last = node::LogPosition::of(entry);
    return true;
  };
  const bool has_place = now < std::exchange(place_kept_until_, Instant{INT64_MIN}) && is_linked_;
  Result<Piece> piece =
      has_place ? reader.next() : reader.log(is_linked_ ? last.index.next() : last.index);
  for (; piece; piece = reader.next()) {
    COTERIE_CHECK(backup::each_entry(piece->data, take));
    if (!piece->about.last) continue;
    if (!is_linked_) return other_history();
    until_ms_ = piece->about.until_ms;
    place_kept_until_ = now + node::backup_idle_limit / 2;
    return {};
  }
  return std::unexpected(piece.error());
}

Result<void> Mirror::follow_groups(NodeReader& reader, const backup::Source& clock) {
  const Instant began = clock.now();
  COTERIE_TRY(piece, reader.point(false));
  point_time_ = clock.now() - began;
  const node::Point& point = piece.about.point;
  if (backup::place_of(point, state::control_group) == nullptr)
    return fail(Fault::corrupt, reader.address() + ": its point lacks the control group");
  for (const node::GroupPosition& goal : point) {
    // The log of a new group begins with its first entry.
    const node::GroupPosition& end =
        ends_.try_emplace(goal.group, node::GroupPosition{goal.group, goal.identity}).first->second;
    COTERIE_CHECK(backup::check_group_history(end, goal));
    if (goal.position.index < end.position.index)
      return fail(Fault::not_found, "a group has lost the end of its log");
  }
  const auto is_reached = [&](const node::GroupPosition& goal) {
    return ends_.at(goal.group).position.index >= goal.position.index;
  };
  for (node::Point open = point; std::erase_if(open, is_reached), !open.empty();) {
    const size_t count = std::min(open.size(), group_pieces_under_way);
    COTERIE_CHECK(follow_one_piece_each(reader, std::span(open).first(count)));
  }
  const auto has_left = [&](const auto& one) {
    return backup::place_of(point, one.first) == nullptr;
  };
  std::erase_if(groups_, has_left);
  std::erase_if(ends_, has_left);
  if (std::ranges::any_of(groups_, [](auto& one) { return backup::has_lost_keys(one.second); }))
    return fail(Fault::io,
                "a value is damaged: overwrite or delete the keys that its node's log names");
  until_ms_ = piece.about.until_ms;
  return {};
}

// The requests share one round trip.
Result<void> Mirror::follow_one_piece_each(NodeReader& reader,
                                           std::span<const node::GroupPosition> goals) {
  for (const node::GroupPosition& goal : goals) {
    COTERIE_CHECK(reader.ask_group_log(goal.group, ends_.at(goal.group).position.index.next(),
                                       goal.position.index));
  }
  std::vector<Piece> pieces;
  while (pieces.size() < goals.size()) {
    COTERIE_TRY(piece, reader.receive_group_log());
    pieces.push_back(std::move(piece));
  }
  for (size_t i = 0; i < goals.size(); ++i) {
    node::GroupPosition& end = ends_.at(goals[i].group);
    node::LogPosition reached = end.position;
    COTERIE_CHECK(backup::check_group_piece(reader, end, pieces[i], reached));
    COTERIE_CHECK(backup::each_entry(
        pieces[i].data, [&](const Entry& entry) { return apply(end.group, entry), true; }));
    end.position = reached;
  }
  return {};
}

void Mirror::apply(GroupId group, const Entry& entry) {
  state::State& state = groups_[group];
  if (state.data().stored_values == nullptr &&
      (state.settings().tiering || values_->ignores_tiering))
    state.store_values_in(values_);
  state::ApplyEffects effects;
  tracker_ != nullptr ? tracker_->apply(entry, state, effects) : state.apply(entry, effects);
}

}  // namespace coterie::standby
