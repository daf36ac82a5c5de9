// See points.h.
#include "coterie/operate/backup/points.h"

#include <algorithm>

#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::backup {

namespace {

Result<PartHeader> header_of_segment(object_store::ObjectStore& store, const Segment& segment,
                                     const store::Keyring* keys) {
  COTERIE_TRY(in, store.open(segment.name));
  COTERIE_TRY(header, PartReader(*in).open(keys));
  if (header.point.empty() || (header.point.front().group == state::control_group &&
                               header.point.front().position.index == segment.last))
    return header;
  return fail(Fault::corrupt, "it has the point of another segment");
}

}  // namespace

bool StoredPoint::is_within(const Moment& moment) const {
  return moment.index ? position.index <= *moment.index
                      : position.stamp_ms <= moment.time_ms.value_or(INT64_MAX);
}

const node::GroupPosition* place_of(const node::Point& point, GroupId group) {
  const auto found = std::ranges::find(point, group, &node::GroupPosition::group);
  return found == point.end() ? nullptr : &*found;
}

Result<StoredPoints> read_points(object_store::ObjectStore& store, const Chain& chain,
                                 const store::Keyring* keys) {
  StoredPoints points;
  const PartHeader& manifest = *chain.manifest;
  if (chain.head.point.empty() && chain.group_segments.empty()) return points;
  if (!manifest.point.empty())
    points.all.push_back({manifest.point, manifest.position, manifest.until_ms});
  Index last = manifest.position.index;
  for (const Segment& segment : chain.segments) {
    if (segment.first > last.next()) break;
    Result<PartHeader> header = header_of_segment(store, segment, keys);
    if (!header) {
      if (!is_damage(header.error())) return std::unexpected(header.error());
      points.damage.push_back(damage_text(segment.name, header.error()));
      continue;
    }
    last = std::max(last, segment.last);
    if (header->point.empty()) continue;
    LogPosition position = header->point.front().position;
    for (const node::GroupPosition& place : header->point)
      position.stamp_ms = std::max(position.stamp_ms, place.position.stamp_ms);
    points.all.push_back({std::move(header->point), position, header->until_ms});
  }
  std::ranges::stable_sort(points.all, {},
                           [](const StoredPoint& one) { return one.position.index; });
  points.are_complete =
      chain.has_head &&
      (chain.head.point.empty() ||
       (!points.all.empty() && points.all.back().position.index >= chain.head.position.index));
  return points;
}

Chain log_of_group(const Chain& chain, GroupId group) {
  Chain log{.name = chain.name,
            .manifest = chain.manifest,
            .head = chain.head,
            .stored_bytes = chain.stored_bytes};
  if (group == state::control_group) return log.segments = chain.segments, log;
  const node::GroupPosition* first = place_of(chain.manifest->point, group);
  const node::GroupPosition* last = place_of(chain.head.point, group);
  log.manifest->group = group;
  log.manifest->position = first != nullptr ? first->position : LogPosition();
  log.head.position = last != nullptr ? last->position : LogPosition();
  if (const auto found = chain.group_segments.find(group); found != chain.group_segments.end())
    log.segments = found->second;
  return log;
}

}  // namespace coterie::backup
