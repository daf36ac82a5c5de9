// See merged_groups.h.
#include "coterie/operate/backup/merged_groups.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/changes/feed_writer.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/sharding/name_sender.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::backup {

namespace {

bool has_only_own_keys(const state::StateData& group) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (group.keyspace.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < state::slots; slot = group.keyspace.next_used_slot(db, slot)) {
      if (group.keyspace.slot_size(db, slot) > 0 && !group.shard->owned[slot]) return false;
    }
  }
  return true;
}

}  // namespace

bool lacks_an_outbox(const state::ShardMap& map, const PartHeader& snapshot) {
  return !snapshot.left_out.empty() ||
         std::ranges::any_of(map.groups, [](const state::GroupRecord& record) {
           return record.id != state::control_group && record.slots.empty();
         });
}

// Emptying a stream and skipping an id tells all its readers that they have missed something.
void overtake_feed_readers(state::StateData& state) {
  if (state.feeds == nullptr) return;
  const uint64_t epoch = state::next_feed_epoch(state);
  for (const state::Feed& feed : state.feeds->all) {
    if (state::stream_of(state, feed) == nullptr) continue;
    state::Record& own =
        *state.keyspace.find_for_write(feed.db, state::KeyPlace(feed.name), state.now_ms);
    const state::Footprint bytes_before = state::Keyspace::footprint_of(own);
    state::Stream& stream = own.value.stream().change();
    stream.entries.trim({.length = 0, .below = std::nullopt});
    stream.last_id = {std::max(epoch, stream.last_id.ms), stream.last_id.sequence + 1};
    ++stream.entries_added;
    state.keyspace.update_size(feed.db, own, bytes_before);
  }
}

Result<void> MergedGroups::begin(const PartHeader& snapshot) {
  snapshot_ = snapshot;
  return next_ != nullptr ? next_->begin(snapshot) : Result<void>();
}

Result<void> MergedGroups::check(GroupId group, const state::StateData& data) {
  const bool is_control = group == state::control_group;
  if (is_control && !merged_ && data.shard == nullptr) return {};
  if (data.shard == nullptr || data.shard->group != group || is_control == merged_.has_value() ||
      is_control != (data.shard->map != nullptr && !data.shard->map->groups.empty()) ||
      (merged_ && merged_->data().shard == nullptr))
    return fail(Fault::corrupt, "it holds the state of another group");
  if ((slots_ & data.shard->owned).any() || !has_only_own_keys(data))
    return fail(Fault::corrupt, "it has slots that belong to another group");
  slots_ |= data.shard->owned;
  return {};
}

Result<void> MergedGroups::take(GroupId group, state::State state) {
  COTERIE_CHECK(check(group, state.data()));
  keys_ += state.keys();
  ++groups_;
  if (keeps_keys_ && state.data().shard != nullptr) take_outboxes(state.data());
  if (next_ != nullptr) COTERIE_CHECK(next_->take(group, state));
  if (merged_) {
    merge(state.data());
  } else {
    merged_ = std::move(state);
  }
  return {};
}

void MergedGroups::merge(const state::StateData& data) {
  state::StateData all = merged_->data();
  merged_.reset();
  if (keeps_keys_) all.keyspace.take_slots(data.keyspace);
  if (data.stored_values != nullptr) all.stored_values = data.stored_values;
  all.settings.tiering |= data.settings.tiering;
  all.now_ms = std::max(all.now_ms, data.now_ms);
  all.revision = std::max(all.revision, data.revision);
  int64_t& lead_ms = all.settings.time_resets.revision_lead_ms;
  lead_ms = std::max(lead_ms, data.settings.time_resets.revision_lead_ms);
  if (all.predates(Old::true_estimate) && !data.predates(Old::true_estimate))
    state::grant_memory_credit(all);
  all.feature_level = std::max(all.feature_level, data.feature_level);
  all.last_feed_epoch = std::max(all.last_feed_epoch, data.last_feed_epoch);
  if (keeps_keys_) state::merge_all_names(all, data);
  merged_.emplace(std::move(all));
}

void MergedGroups::take_outboxes(const state::StateData& data) {
  for (const auto& [feed, outbox] : data.shard->outboxes) {
    state::AppendStep& step = uncollected_[feed];
    step.feed = feed;
    step.after_loss |= outbox.lost_until > 0;
    step.chunks.insert(step.chunks.end(), outbox.chunks.begin(), outbox.chunks.end());
  }
}

// The last collection. It has a new epoch, because the old cluster may have given the next ids to
// other entries.
void MergedGroups::complete_feeds(state::StateData& all) {
  all.settings.memory_ceiling = 0;  // the control group's small share would trim the streams
  state::begin_feed_epochs(all);
  state::ApplyEffects effects;
  state::FeedWriter::Pushed pushed;
  for (auto& [feed, step] : uncollected_) {
    step.epoch = all.last_feed_epoch;
    if (step.after_loss) step.chunks.clear();
    std::ranges::stable_sort(step.chunks, {},
                             [](const auto& one) { return std::tie(one.clock, one.origin); });
    state::FeedWriter(all, effects, pushed).append_collected(step);
  }
}

Result<Replayed> MergedGroups::finish() {
  if (!merged_) return fail(Fault::corrupt, "the control group is missing");
  Replayed whole{*std::exchange(merged_, {}), snapshot_, snapshot_.master_key, snapshot_.until_ms,
                 groups_};
  if (whole.state.data().shard == nullptr) return whole;
  state::StateData all = whole.state.data();
  for (const state::GroupRecord& record : all.shard->map->groups) {
    if (!wants(record.id) || std::ranges::count(snapshot_.left_out, record.id) > 0)
      slots_ |= state::slot_set_of(record.slots);
  }
  if (!slots_.all())
    return fail(Fault::corrupt, "some of the cluster's groups or slots are missing");
  // A snapshot without a point is known by an index that the control group has reached a little later.
  all.applied = std::max(all.applied, snapshot_.position.index);
  state::install_voided_numbers(all, all.shard->voided_numbers);
  all.budget = nullptr;
  whole.shards = std::exchange(all.shard, nullptr)->map;
  lacks_an_outbox(*whole.shards, snapshot_) ? overtake_feed_readers(all) : complete_feeds(all);
  whole.keys_of_shards = keys_;
  whole.state = state::State(std::move(all));
  return whole;
}

}  // namespace coterie::backup
