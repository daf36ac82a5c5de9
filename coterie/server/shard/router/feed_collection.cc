// See feed_collection.h.
#include "coterie/server/shard/router/feed_collection.h"

#include <algorithm>
#include <tuple>

#include "coterie/server/state/changes/feed_merge.h"
#include "coterie/server/state/sharding/feed_outbox.h"

namespace coterie::shard {

namespace {

// The clock up to which the ordered chunks fit into one step. If those of the first clock do not, it is that
// clock, and they are lost.
uint64_t fit_into_step(state::AppendStep& step, uint64_t until) {
  uint64_t bytes = 0;
  for (const state::FeedChunk& chunk : step.chunks) {
    if ((bytes += state::chunk_bytes(chunk)) <= FeedCollection::bytes_max) continue;
    const uint64_t first_left = chunk.clock;
    const bool is_too_large = first_left == step.chunks[0].clock;
    step.after_loss |= is_too_large;
    std::erase_if(step.chunks, [&](const auto& one) { return one.clock >= first_left; });
    return is_too_large ? first_left : first_left - 1;
  }
  return until;
}

}  // namespace

FeedCollection plan_collection(const state::FeedName& feed,
                               const std::map<GroupId, state::Locked>& granted,
                               std::optional<uint64_t> until) {
  FeedCollection collection;
  uint64_t reached = UINT64_MAX, lost_until = 0;
  bool has_more = false;
  for (const auto& [group, locked] : granted) {
    reached = std::min(reached, locked.offered.complete_until);
    lost_until = std::max(lost_until, locked.offered.lost_until);
    has_more |= locked.offered.has_more;
    if (locked.offered.stream) collection.owner = group;
  }
  if (!until && !has_more) reached = UINT64_MAX;
  state::AppendStep step{.feed = feed, .after_loss = lost_until > 0};
  for (const auto& [group, locked] : granted) {
    for (const state::FeedChunk& chunk : locked.offered.chunks) {
      if (chunk.clock > lost_until && chunk.clock <= reached) step.chunks.push_back(chunk);
    }
  }
  std::stable_sort(step.chunks.begin(), step.chunks.end(), [](const auto& a, const auto& b) {
    return std::tie(a.clock, a.origin) < std::tie(b.clock, b.origin);
  });
  reached = fit_into_step(step, reached);
  collection.is_complete = reached >= until.value_or(UINT64_MAX);
  for (const auto& [group, locked] : granted) {
    const state::OfferedEntries& offered = locked.offered;
    if (offered.chunks.empty() && offered.lost_until == 0) continue;
    collection.drains.emplace(group,
                              state::DrainStep{feed, std::min(reached, offered.complete_until)});
  }
  if (!collection.owner) return collection;
  const state::FeedStreamEnd end = *granted.at(collection.owner).offered.stream;
  uint64_t added = step.after_loss ? 1 : 0;
  state::visit_merged_entries(step.chunks, [&](const auto& /*words*/) { ++added; });
  collection.position = state::StreamId{added > 0 ? end.next_epoch : end.epoch, end.number + added};
  step.epoch = end.next_epoch;
  if (added > 0) collection.append = std::move(step);
  return collection;
}

}  // namespace coterie::shard
