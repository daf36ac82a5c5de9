// See group_shipper.h.
#include "coterie/operate/backup/group_shipper.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::backup {

namespace {

constexpr Index end_of_any_log{INT64_MAX};

std::unexpected<Error> other_history(GroupId group) {
  return fail(Fault::not_found,
              fmt::format("group {} was recovered, or has lost the end of its log", group));
}

Result<void> check_entry(NodeReader& reader, GroupId group, const LogPosition& known) {
  COTERIE_TRY(piece, reader.group_log(group, known.index, known.index));
  if (piece.data.empty())
    return fail(Fault::timed_out, fmt::format("group {} has changed its leader", group));
  COTERIE_TRY(entry, Entry::from_bytes(Payload::copy_of(piece.data)));
  if (!known.is_same_entry(LogPosition::of(entry))) return other_history(group);
  return {};
}

// Two entries of one term are of one history. Otherwise the earlier one is read again.
Result<void> follow_on(NodeReader& reader, GroupId group, const Piece& piece, LogPosition& last) {
  const Index before = last.index;
  return each_entry(piece.data, [&](const Entry& entry) -> Result<bool> {
    if (entry.index != last.index.next())
      return fail(Fault::corrupt, reader.address() + ": its entries are out of order");
    if (before && last.index == before && entry.term != last.term)
      COTERIE_CHECK(check_entry(reader, group, last));
    last = LogPosition::of(entry);
    return true;
  });
}

bool is_same_group(const node::GroupPosition& end, ClusterId identity) {
  return end.group == state::control_group || identity == end.identity;
}

}  // namespace

Result<void> check_group_history(const node::GroupPosition& end, const node::GroupPosition& goal) {
  if (!is_same_group(end, goal.identity) ||
      (goal.position.index <= end.position.index && goal.position.term > end.position.term))
    return other_history(end.group);
  return {};
}

Result<void> check_group_piece(NodeReader& reader, const node::GroupPosition& end,
                               const Piece& piece, LogPosition& reached) {
  if (!is_same_group(end, piece.about.cluster)) return other_history(end.group);
  if (piece.data.empty())
    return fail(Fault::timed_out, fmt::format("group {} has changed its leader", end.group));
  return follow_on(reader, end.group, piece, reached);
}

void UnwrittenLog::add(const Piece& piece, size_t skipped_bytes) {
  if (piece.data.size() == skipped_bytes) return;
  if (!piece.about.digests.empty())
    frames.emplace_back(FrameKind::digests, to_wire(piece.about.digests).text());
  frames.emplace_back(FrameKind::data, piece.data.substr(skipped_bytes));
  bytes += piece.data.size() - skipped_bytes;
}

Result<uint64_t> UnwrittenLog::write_segment(object_store::ObjectStore& to, PartHeader header,
                                             const store::Keyring* keys) const {
  header.kind = PartKind::segment;
  COTERIE_TRY(out, to.create(segment_name(header.chain, header.position.index.next(), last.index,
                                          header.group)));
  PartWriter part(*out, header, keys);
  for (const auto& [kind, content] : frames) COTERIE_CHECK(part.add(kind, content));
  COTERIE_CHECK(part.finish());
  return part.stored_bytes();
}

GroupShipper::GroupShipper(object_store::ObjectStore& to, PartHeader head,
                           std::shared_ptr<const store::Keyring> keys, uint64_t segment_bytes)
    : store_(&to), head_(std::move(head)), keys_(std::move(keys)), segment_bytes_(segment_bytes) {
  ends_[state::control_group] = {state::control_group, {}, head_.position};
  for (const node::GroupPosition& place : head_.point) ends_[place.group] = place;
}

bool GroupShipper::is_new(const node::Point& point) const {
  return !point.empty() &&
         point.front().position.index > ends_.at(state::control_group).position.index;
}

Result<void> GroupShipper::ship_to(NodeReader& reader, const node::Point& point, int64_t until_ms) {
  head_.until_ms = until_ms;
  is_reading_ = false;
  for (size_t i = 1; i < point.size(); ++i) {
    COTERIE_CHECK(ship(reader, point[i], {}));
  }
  return ship(reader, point.front(), point);
}

// Whatever fails here fails again on the way to the next point.
void GroupShipper::ship_ahead(NodeReader& reader) {
  for (const auto& [group, end] : ends_) {
    if (group != state::control_group && !reader.failed())
      (void)ship(reader, {group, end.identity, {end_of_any_log, {}}}, {});
  }
}

Result<void> GroupShipper::ship(NodeReader& reader, const node::GroupPosition& goal,
                                const node::Point& point) {
  const GroupId group = goal.group;
  node::GroupPosition& end =
      ends_.try_emplace(group, node::GroupPosition{group, goal.identity}).first->second;
  COTERIE_CHECK(check_group_history(end, goal));
  Index last = goal.position.index;
  UnwrittenLog log{end.position};
  while (log.last.index < last) {
    if (log.bytes >= segment_bytes_) COTERIE_CHECK(write(log, end, {}));
    is_reading_ = true;
    COTERIE_TRY(piece, reader.group_log(group, log.last.index.next(), last));
    COTERIE_CHECK(check_group_piece(reader, end, piece, log.last));
    if (last == end_of_any_log) last = piece.about.position.index;
    log.add(piece);
    is_reading_ = false;
  }
  return write(log, end, point);
}

Result<void> GroupShipper::write(UnwrittenLog& log, node::GroupPosition& end,
                                 const node::Point& point) {
  if (log.bytes == 0) return {};
  PartHeader header = head_;
  header.position = end.position;
  header.point = point;
  if (end.group != state::control_group) header.group = end.group;
  COTERIE_TRY(bytes, log.write_segment(*store_, std::move(header), keys_.get()));
  ++stored_.segments;
  stored_.entries += log.last.index.value - end.position.index.value;
  stored_.bytes += bytes;
  end.position = log.last;
  log = {log.last};
  return {};
}

}  // namespace coterie::backup
