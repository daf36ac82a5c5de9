// See merged_groups.h.
#include "coterie/operate/backup/merged_groups.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::backup {

namespace {

constexpr uint64_t digest_step_bytes = 64u << 20;

bool has_only_own_keys(const state::StateData& group) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (group.keyspace.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < state::slots; slot = group.keyspace.next_used_slot(db, slot)) {
      if (group.keyspace.slot_size(db, slot) > 0 && !group.shard->owned[slot]) return false;
    }
  }
  return true;
}

// The streams lack the changes that were still on their way from other groups. Emptying a stream and
// skipping an id tells all its readers so.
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

}  // namespace

Result<void> compare_digest(const state::State& state, uint64_t recorded) {
  state::PartialDigest digest = node::digest_for_backup(state);
  std::optional<uint64_t> value;
  while (!value) value = digest.step(digest_step_bytes);
  if (*value == recorded) return {};
  return fail(Fault::corrupt, "the restored data differ from those that the node had");
}

Result<void> MergedGroups::feed(std::string_view data) {
  if (list_.groups.empty()) {
    data.remove_prefix(std::min(data.size(), node::groups_magic.size()));
    auto list = from_wire<node::GroupList>(Payload::copy_of(data));
    if (!list || list->groups.empty())
      return fail(Fault::corrupt, "its list of groups is malformed");
    list_ = *std::move(list);
    return {};
  }
  const auto piece = from_wire<node::GroupPiece>(Payload::copy_of(data));
  if (!piece || loaded_ == list_.groups.size() || piece->group != list_.groups[loaded_])
    return fail(Fault::corrupt, "the pieces of its groups are malformed or out of order");
  if (!loader_) loader_.emplace();
  if (!piece->data.empty()) COTERIE_CHECK(loader_->feed(piece->data.view()));
  if (!piece->last) return {};
  Result<void> added = end_group(piece->digest);
  if (!added)
    added.error().message = fmt::format("group {}: {}", piece->group, added.error().message);
  ++loaded_;
  loader_.reset();
  state::reclaim_all();
  return added;
}

Result<void> MergedGroups::end_group(uint64_t digest) {
  COTERIE_TRY(group, loader_->finish());
  COTERIE_CHECK(compare_digest(group, digest));
  const state::StateData& data = group.data();
  if (data.shard == nullptr || data.shard->group != list_.groups[loaded_] ||
      (data.shard->map != nullptr) != (loaded_ == 0))
    return fail(Fault::corrupt, "it holds the state of another group");
  if ((slots_ & data.shard->owned).any() || !has_only_own_keys(data))
    return fail(Fault::corrupt, "it has slots that belong to another group");
  slots_ |= data.shard->owned;
  keys_ += group.keys();
  if (!merged_) {
    merged_ = group;
    return {};
  }
  state::StateData all = merged_->data();
  merged_.reset();
  if (keeps_keys_) all.keyspace.take_slots(data.keyspace);
  all.now_ms = std::max(all.now_ms, data.now_ms);
  if (!COTERIE_MUTANT("shard-restore-revision-of-control"))
    all.revision = std::max(all.revision, data.revision);
  int64_t& lead_ms = all.settings.time_resets.revision_lead_ms;
  lead_ms = std::max(lead_ms, data.settings.time_resets.revision_lead_ms);
  if (!all.has(Feature::true_estimate) && data.has(Feature::true_estimate))
    state::grant_memory_credit(all);
  all.feature_level = std::max(all.feature_level, data.feature_level);
  all.last_feed_epoch = std::max(all.last_feed_epoch, data.last_feed_epoch);
  merged_.emplace(std::move(all));
  return {};
}

Result<MergedGroups::Whole> MergedGroups::finish(Index applied) {
  if (!merged_ || loaded_ < list_.groups.size() || !slots_.all())
    return fail(Fault::corrupt, "some of the cluster's groups or slots are missing");
  state::StateData all = merged_->data();
  overtake_feed_readers(all);
  all.applied = std::max(all.applied, applied);
  std::shared_ptr<const state::ShardMap> map = std::exchange(all.shard, nullptr)->map;
  return Whole{state::State(std::move(all)), std::move(map), keys_, loaded_};
}

}  // namespace coterie::backup
