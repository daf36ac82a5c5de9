// See snapshot_reader.h.
#include "coterie/operate/backup/snapshot_reader.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/operate/backup/key_filter.h"
#include "coterie/operate/backup/scratch_values.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::backup {

namespace {

constexpr uint64_t digest_step_bytes = 64u << 20;

Result<void> compare_digest(const state::State& state, uint64_t recorded) {
  state::PartialDigest digest = node::digest_for_backup(state);
  std::optional<uint64_t> value;
  while (!value) value = digest.step(digest_step_bytes);
  if (*value == recorded) return {};
  return fail(Fault::corrupt, "the restored data differ from those that the node had");
}

}  // namespace

Result<void> GroupSnapshots::feed(std::string_view data) {
  if (list_.groups.empty()) {
    data.remove_prefix(std::min(data.size(), node::groups_magic.size()));
    auto list = from_wire<node::GroupList>(Payload::copy_of(data));
    if (!list || list->groups.empty() || list->groups.front() != state::control_group ||
        std::ranges::adjacent_find(list->groups, std::greater_equal<>()) != list->groups.end())
      return fail(Fault::corrupt, "its list of groups is malformed");
    list_ = *std::move(list);
    return {};
  }
  const auto piece = from_wire<node::GroupPiece>(Payload::copy_of(data));
  if (!piece || ended_ == list_.groups.size() || piece->group != list_.groups[ended_])
    return fail(Fault::corrupt, "the pieces of its groups are malformed or out of order");
  if (piece->last) ++ended_;
  if (!taker_.wants(piece->group)) return {};
  if (!loader_) loader_.emplace(state::SnapshotLoader::Keep::all, scratch_values());
  if (!piece->data.empty()) COTERIE_CHECK(loader_->feed(piece->data.view()));
  if (!piece->last) return {};
  Result<void> taken = end_group(*piece);
  if (!taken)
    taken.error().message = fmt::format("group {}: {}", piece->group, taken.error().message);
  state::reclaim_all();
  return taken;
}

Result<void> GroupSnapshots::end_group(const node::GroupPiece& last) {
  Result<state::State> state = loader_->finish();
  loader_.reset();
  if (!state) return std::unexpected(state.error());
  COTERIE_CHECK(compare_digest(*state, last.digest));
  if (state->data().shard == nullptr) return fail(Fault::corrupt, "it is of an unsharded cluster");
  return taker_.take(last.group, *std::move(state));
}

Result<void> GroupSnapshots::finish() const {
  if (ended_ > 0 && ended_ == list_.groups.size()) return {};
  return fail(Fault::corrupt, "some of the cluster's groups are missing");
}

Result<void> SnapshotData::feed(std::string_view data) {
  if (!loader_ && !groups_ && data.starts_with(node::groups_magic)) groups_.emplace(taker_);
  if (groups_) return groups_->feed(data);
  if (!loader_) loader_.emplace(state::SnapshotLoader::Keep::all, scratch_values());
  loader_->omit_by(filter_);
  COTERIE_CHECK(loader_->feed(data));
  state::reclaim_all();  // the omitted values
  return {};
}

Result<void> SnapshotData::finish(const LogPosition& position, uint64_t digest) {
  if (groups_) return groups_->finish();
  if (!loader_) return fail(Fault::corrupt, "it holds no data");
  COTERIE_TRY(state, loader_->finish());
  if (!state.applied() || state.applied() != position.index ||
      state.applied_term() != position.term)
    return fail(Fault::corrupt, "it holds the state at another entry than its header says");
  if (filter_ == nullptr || !filter_->has_omitted()) COTERIE_CHECK(compare_digest(state, digest));
  return taker_.take(state::control_group, std::move(state));
}

Result<void> read_snapshot(object_store::ObjectReader& in, const Reading& reading,
                           uint64_t total_bytes, GroupTaker& taker) {
  PartReader part(in);
  COTERIE_TRY(header, part.open(reading.keys));
  if (header.kind != PartKind::snapshot)
    return fail(Fault::corrupt, "it is a part of a backup, but not its snapshot");
  header.master_key = part.master_key();
  COTERIE_CHECK(taker.begin(header));
  SnapshotData data(taker, reading.filter);
  for (;;) {
    COTERIE_TRY(frame, part.next());
    if (!frame) return data.finish(header.position, part.digest());
    if (frame->kind == FrameKind::data) COTERIE_CHECK(data.feed(frame->bytes));
    reading.progress(part.stored_bytes(), total_bytes);
  }
}

Result<bool> is_snapshot_of_groups(object_store::ObjectStore& store, const std::string& chain,
                                   const store::Keyring* keys) {
  COTERIE_TRY(in, store.open(part_name(chain, PartKind::snapshot)));
  PartReader part(*in);
  COTERIE_CHECK(part.open(keys));
  COTERIE_TRY(frame, part.next());
  return frame && frame->bytes.starts_with(node::groups_magic);
}

}  // namespace coterie::backup
