// Frames (snapshot_format.h) turned into a State. The bytes come from a disk or a peer: everything
// is checked before it is believed, and nothing is allocated for a count alone.
#include <algorithm>
#include <string>
#include <utility>

#include "coterie/base/crc32c.h"
#include "coterie/base/features.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/snapshot/loader_impl.h"

namespace coterie::state {

using snapshot::FrameKind;

namespace {
bool is_always_read(FrameKind kind) {
  using enum FrameKind;
  return kind == header || kind == end || kind == increment || kind == changed_ranges ||
         kind == stored_record || kind == stored_blocks || kind == named_leaves;
}

bool continues_key(FrameKind kind, bool is_by_trees) {
  using enum FrameKind;
  return is_by_trees ? kind == named_leaves || kind == leaf_elements
                     : kind == elements || kind == stored_blocks;
}

}  // namespace

SnapshotLoader::SnapshotLoader(Keep keep, std::shared_ptr<StoredValues> values, uint32_t checkpoint)
    : impl_(std::make_unique<Impl>()) {
  impl_->keep = keep;
  impl_->stored = {std::move(values), checkpoint};
}
SnapshotLoader::~SnapshotLoader() = default;

void SnapshotLoader::omit_by(OmittedRecords* omitted) { impl_->omitted = omitted; }

Result<void> SnapshotLoader::feed(std::string_view piece) {
  Impl& impl = *impl_;
  if (impl.failed) return std::unexpected(*impl.failed);
  Result<void> result;
  if (impl.waiting.empty()) {
    result = impl.frames(piece);
    impl.waiting.assign(piece);
  } else {
    // Only the frame that was cut is put together; what follows it is read in place.
    while (!piece.empty() && !impl.waiting.empty() && result) {
      size_t wanted = snapshot::frame_size_bytes;
      if (impl.waiting.size() >= wanted) wanted += load_le<uint32_t>(impl.waiting.data());
      const size_t count = std::min(piece.size(), wanted - impl.waiting.size());
      impl.waiting.append(piece.substr(0, count));
      piece.remove_prefix(count);
      std::string_view bytes = impl.waiting;
      result = impl.frames(bytes);
      if (bytes.empty()) impl.waiting.clear();
    }
    if (result && impl.waiting.empty()) {
      result = impl.frames(piece);
      impl.waiting.assign(piece);
    }
  }
  if (!result) impl.failed = result.error();
  return result;
}

// Takes all whole frames off the front.
Result<void> SnapshotLoader::Impl::frames(std::string_view& bytes) {
  // Many frames are summed at once, which is several times as fast.
  const char* summed = bytes.data();
  const auto sum_taken = [&] {
    crc = crc32c({summed, static_cast<size_t>(bytes.data() - summed)}, crc);
    summed = bytes.data();
  };
  while (bytes.size() >= snapshot::frame_size_bytes) {
    const uint64_t size_bytes =
        uint64_t{load_le<uint32_t>(bytes.data())} + snapshot::frame_size_bytes;
    if (size_bytes == snapshot::frame_size_bytes || size_bytes > payload_bytes_max) {
      return std::unexpected(malformed("a frame of an impossible size"));
    }
    if (ended) return std::unexpected(malformed("bytes after its end"));
    if (size_bytes > bytes.size()) break;
    const bool is_end = static_cast<FrameKind>(bytes[snapshot::frame_size_bytes]) == FrameKind::end;
    if (is_end) sum_taken();
    COTERIE_CHECK(frame(bytes.substr(0, size_bytes)));
    bytes.remove_prefix(size_bytes);
    if (!is_end) continue;
    parts.end_part();
    begun = ended = !parts.awaited();
    summed = bytes.data();
    bytes_before = crc = 0;
  }
  sum_taken();
  return {};
}

Result<void> SnapshotLoader::Impl::frame(std::string_view whole) {
  const auto kind = static_cast<FrameKind>(whole[snapshot::frame_size_bytes]);
  FrameReader in(whole.substr(snapshot::frame_size_bytes + 1));
  if (begun == (kind == FrameKind::header))
    return std::unexpected(malformed("its header out of place"));
  if (kind == FrameKind::kept_blocks) parts.need_exact_bases();
  if (kind == FrameKind::changed_record || !merger.is_done()) {
    COTERIE_TRY(is_merged, merge(whole.substr(snapshot::frame_size_bytes)));
    if (is_merged) return bytes_before += whole.size(), Result<void>();
  }
  if (elements_missing > 0 && !continues_key(kind, stored.trees.has_value()))
    return std::unexpected(malformed("a key cut short"));
  if (replies_missing > 0 && kind != FrameKind::once_reply)
    return std::unexpected(malformed("a ONCE client cut short"));
  if (reservation && kind != FrameKind::waiter)
    return std::unexpected(malformed("an offer to nobody"));
  const bool of_session = kind == FrameKind::kept_reply || kind == FrameKind::late_reply;
  if (session_id && !of_session) COTERIE_CHECK(complete_session());
  if (const Index base = parts.awaited()) {
    // References to blocks fit only the very base. Once they are resolved, a later one will do.
    begun =
        parts.read_older_header(in, state.applied) && (merger.is_done() || parts.oldest() == base);
    if (!begun) return std::unexpected(malformed("an increment on the wrong base"));
  } else if (parts.counts(kind, in, whole.size()) && (keep == Keep::all || is_always_read(kind))) {
    COTERIE_CHECK(take(kind, in));
    if (!in.ok() || !in.at_end()) return std::unexpected(malformed("a malformed frame"));
  }
  bytes_before += whole.size();
  return {};
}

Result<bool> SnapshotLoader::Impl::merge(std::string_view frame) {
  if (keep != Keep::all || state.predates(Old::cold_collections)) return false;
  return merger.take(frame, parts, [this](std::string_view merged) -> Result<void> {
    const auto kind = static_cast<FrameKind>(merged[0]);
    FrameReader in(merged.substr(1));
    merged_bytes += snapshot::frame_size_bytes + merged.size();
    COTERIE_CHECK(
        malformed_unless(!stored.trees && (kind == FrameKind::elements || elements_missing == 0),
                         "a key cut short"));
    COTERIE_CHECK(take(kind, in));
    return malformed_unless(in.ok() && in.at_end(), "a malformed frame");
  });
}

Result<void> SnapshotLoader::Impl::take(FrameKind kind, FrameReader& in) {
  switch (kind) {
    case FrameKind::settings:
      return take_settings(in);
    case FrameKind::swaps:
      return take_swaps(in);
    case FrameKind::users:
      return take_users(in);
    case FrameKind::record:
    case FrameKind::timed_hash:
    case FrameKind::record_by_trees:
      return take_record(kind, in);
    case FrameKind::elements:
      return take_elements(in);
    case FrameKind::session:
      return take_session(in);
    case FrameKind::kept_reply:
      return take_kept_replies(in);
    case FrameKind::late_reply:
      return take_late_reply(in);
    case FrameKind::reservation:
      return take_reservation(in);
    case FrameKind::waiter:
      return take_waiter(in);
    case FrameKind::once_client:
      return take_once_client(in);
    case FrameKind::once_reply:
      return take_once_reply(in);
    case FrameKind::once_retired:
      return take_once_retired(in);
    case FrameKind::fence:
    case FrameKind::fence_bucket:
    case FrameKind::fence_family:
      return take_fence(kind, in);
    case FrameKind::script:
    case FrameKind::library:
      return take_code(kind, in);
    case FrameKind::creations:
      return take_creations(in);
    case FrameKind::subscribers:
      return take_subscribers(in);
    case FrameKind::eventual_marks:
      return malformed_unless(read_eventual_marks(state, in), "malformed marks of EVENTUAL");
    case FrameKind::quotas:
    case FrameKind::user_limits:
      return take_limits(kind, in);
    case FrameKind::feeds:
      return malformed_unless(read_feeds(state, in), "an impossible feed");
    case FrameKind::views:
      return malformed_unless(read_views(state, in), "an impossible view");
    case FrameKind::indexes:
      return malformed_unless(read_indexes(state, in), "an impossible index");
    case FrameKind::saved_index:
      return malformed_unless(saved_indexes.read(in, state.keyspace, parts),
                              "a malformed saved index");
    case FrameKind::budget:
      return malformed_unless(read_budget(state, in), "impossible shares of memory");
    case FrameKind::prefixes:
    case FrameKind::shard:
    case FrameKind::slot_import:
      return take_slots(kind, in);
    case FrameKind::current_import:
      return malformed_unless(read_import(state, in), "an impossible import");
    default:
      return take_structure(kind, in);
  }
}

Result<void> SnapshotLoader::Impl::take_structure(FrameKind kind, FrameReader& in) {
  switch (kind) {
    case FrameKind::stored_record:
    case FrameKind::stored_blocks:
      return take_stored(kind, in);
    case FrameKind::named_leaves:
    case FrameKind::leaf_elements:
      return take_leaves(kind, in);
    case FrameKind::header:
      return take_header(in);
    case FrameKind::increment:
      return malformed_unless(parts.read_increment(in), "a malformed increment");
    case FrameKind::changed_ranges:
      return malformed_unless(parts.read_ranges(in), "malformed ranges of keys");
    case FrameKind::end:
      return malformed_unless(in.get<uint64_t>() == bytes_before && in.get<uint32_t>() == crc,
                              "a wrong checksum");
    default:
      return std::unexpected(malformed("a frame of a kind this version does not know"));
  }
}

Result<void> SnapshotLoader::Impl::take_header(FrameReader& in) {
  const auto version = in.get<uint32_t>();
  if (version == 0 || version > snapshot::format_version) {
    return fail(Fault::invalid, "snapshot of a format this version does not know");
  }
  state.applied = Index(in.get<uint64_t>());
  state.applied_term = Term(in.get<uint64_t>());
  state.now_ms = in.get<int64_t>();
  state.revision = Revision(in.get<uint64_t>());
  last_session = in.get<uint64_t>();
  last_waiter = in.get<uint64_t>();
  once_uses = in.get<uint64_t>();
  state.once.restore_uses(once_uses);
  if (version > 1) {
    state.feature_level = in.get<uint16_t>();
    state.settings.raise_to(state.feature_level);
    state.creations.begin(Revision(in.get<uint64_t>()));
    state.told_us = in.at_end() ? 0 : in.get<int64_t>();
    if (state.feature_level > feature_level_known) {
      return fail(Fault::invalid,
                  "snapshot of feature level " + std::to_string(state.feature_level) +
                      ", written by a newer version: install that version here too");
    }
    if (in.ok() && version != snapshot::format_version_of(state.feature_level))
      return std::unexpected(malformed("a level that has another format"));
  }
  begun = true;
  if (state.now_ms < 0) return std::unexpected(malformed("a time before 1970"));
  if (state.told_us < 0 || state.told_us > INT64_MAX / 4 * 3)
    return std::unexpected(malformed("a reply of TIME that is out of range"));
  return {};
}

Result<void> SnapshotLoader::Impl::take_settings(FrameReader& in) {
  if (state.settings != state.settings.defaults())
    return std::unexpected(malformed("settings out of place"));
  COTERIE_TRY(settings, ClusterSettings::decode(in.get_bytes(), state.feature_level));
  state.settings = std::move(settings);
  return {};
}

Result<void> SnapshotLoader::Impl::take_swaps(FrameReader& in) {
  if (state.creations.last_swap()) return std::unexpected(malformed("swaps out of place"));
  for (uint8_t each = 0; each < databases; ++each)
    state.creations.note_swap(each, Revision(in.get<uint64_t>()));
  if (state.creations.last_swap() > state.revision)
    return std::unexpected(malformed("a swap above the revision of the state"));
  return {};
}

Result<void> SnapshotLoader::Impl::take_users(FrameReader& in) {
  if (state.users != nullptr) return std::unexpected(malformed("users out of place"));
  COTERIE_TRY(users, Users::decode_shared(in.get_bytes()));
  state.users = std::move(users);
  return {};
}

Result<void> SnapshotLoader::Impl::take_limits(FrameKind kind, FrameReader& in) {
  if (kind == FrameKind::quotas ? read_quotas(state, in) : read_user_limits(state, in)) return {};
  return std::unexpected(malformed("malformed quotas or limits"));
}

Result<void> SnapshotLoader::Impl::take_code(FrameKind kind, FrameReader& in) {
  const bool script = kind == FrameKind::script;
  if (script ? state.scripts.read(in) : state.libraries.read(in)) return {};
  return std::unexpected(malformed(script ? "an impossible script" : "an impossible library"));
}

Result<void> SnapshotLoader::Impl::take_slots(FrameKind kind, FrameReader& in) {
  if (kind == FrameKind::prefixes) {
    if (read_prefixes(state, in)) return {};
    return std::unexpected(malformed("malformed prefix rules"));
  }
  const bool arriving = kind == FrameKind::slot_import;
  if (arriving ? read_import_frame(state, in, stored.values.get()) : read_shard_state(state, in))
    return {};
  return std::unexpected(
      malformed(arriving ? "malformed slots that are arriving" : "malformed slots or locks"));
}

Result<void> SnapshotLoader::Impl::take_record(FrameKind kind, FrameReader& in) {
  timed_hash = kind == FrameKind::timed_hash;
  db = in.get<uint8_t>();
  const auto type = in.get<uint8_t>();
  record.revision = Revision(in.get<uint64_t>());
  record.deadline_ms = in.get<int64_t>();
  elements_missing = in.get<uint64_t>();
  record.key = Bytes(in.get_bytes());
  const bool known = type >= 1 && type <= static_cast<uint8_t>(ValueType::bloom_filter);
  if (!in.ok() || db >= databases || !known || elements_missing == 0) {
    return std::unexpected(malformed("a malformed key"));
  }
  record.value = Value(static_cast<ValueType>(type));
  if (record.value.is(ValueType::string) && elements_missing != 1)
    return std::unexpected(malformed("a malformed key"));
  if (timed_hash && !record.value.is(ValueType::hash))
    return std::unexpected(malformed("deadlines of fields where there can be none"));
  if (kind != FrameKind::record_by_trees) return take_elements(in);
  return malformed_unless(stored.begin_trees(in, db, record, elements_missing),
                          "a malformed collection");
}

Result<void> SnapshotLoader::Impl::take_elements(FrameReader& in) {
  if (elements_missing == 0) return std::unexpected(malformed("elements of no key"));
  while (elements_missing > 0 && in.ok() && !in.at_end()) {
    const uint64_t read = record.value.read_elements(in, elements_missing, timed_hash);
    if (read == 0) return std::unexpected(malformed("an element that is malformed or there twice"));
    elements_missing -= read;
  }
  if (!in.ok()) return {};
  stored.store_if_short(state, record.value, elements_missing == 0);
  return elements_missing > 0 ? Result<void>() : complete_record();
}

Result<void> SnapshotLoader::Impl::take_stored(FrameKind kind, FrameReader& in) {
  const bool is_read =
      kind == FrameKind::stored_record
          ? stored.read_record(in, db, record)
          : stored.read_blocks(in, keep == Keep::all ? &record.value : nullptr, elements_missing);
  if (!is_read)
    return std::unexpected(malformed("a stored value that is malformed or out of place"));
  return keep == Keep::all && elements_missing == 0 ? complete_record() : Result<void>();
}

Result<void> SnapshotLoader::Impl::take_leaves(FrameKind kind, FrameReader& in) {
  Value* collection = keep == Keep::all ? &record.value : nullptr;
  if (!stored.read_leaves(kind, in, collection, elements_missing))
    return std::unexpected(malformed("leaves that are malformed or out of place"));
  if (collection == nullptr) return {};
  if (kind == FrameKind::leaf_elements)
    stored.store_if_short(state, record.value, elements_missing == 0);
  return elements_missing > 0 ? Result<void>() : complete_record();
}

Result<void> SnapshotLoader::Impl::complete_record() {
  const uint64_t records_before = state.keyspace.records(db);
  const Record* added = nullptr;
  const KeyPlace place(record.key.view());
  Value value = std::exchange(record.value, Value());
  const auto documents = std::exchange(record.documents, std::nullopt);
  const auto saved = [&](size_t index) {
    return saved_indexes.claim(state.keyspace, index, place.key);
  };
  if (db != 0 || (!documents && saved_indexes.empty())) {
    state.keyspace.put(db, place, std::move(value), record.revision, record.deadline_ms, &added);
  } else if (!state.keyspace.put_with_documents(place, std::move(value), record.revision,
                                                record.deadline_ms,
                                                documents ? &*documents : nullptr, saved, &added)) {
    return std::unexpected(malformed("a stored value without its documents"));
  }
  added->usage.set(state.now_ms);
  if (state.keyspace.records(db) == records_before)
    return std::unexpected(malformed("a key that is there twice"));
  if (omitted != nullptr && omitted->omits(state, db, *added))
    state.keyspace.omit(db, place, *omitted);
  return {};
}

Result<void> SnapshotLoader::Impl::take_creations(FrameReader& in) {
  CreationBucket bucket;
  bucket.number = in.get<uint32_t>();
  bucket.forgotten = Revision(in.get<uint64_t>());
  while (in.ok() && !in.at_end() && bucket.named < CreationBucket::named_max) {
    Creation& creation = bucket.creations[bucket.named++];
    creation.hash = in.get<uint64_t>();
    creation.revision = Revision(in.get<uint64_t>());
  }
  if (!state.creations.restore(bucket)) return std::unexpected(malformed("malformed creations"));
  return {};
}

Result<void> SnapshotLoader::Impl::take_subscribers(FrameReader& in) {
  const SessionId of(in.get<uint64_t>());
  if (state.sessions.find(of) == nullptr || !state.subscribers.read(of, in))
    return std::unexpected(malformed("malformed counts of subscribers"));
  return {};
}

Index SnapshotLoader::awaited_base() const {
  if (impl_->failed || !impl_->waiting.empty() || impl_->parts.needs_exact_bases()) return {};
  return impl_->parts.awaited();
}

Index SnapshotLoader::oldest_part() const {
  return impl_->parts.oldest() ? impl_->parts.oldest() : impl_->state.applied;
}

uint64_t SnapshotLoader::key_bytes() const {
  return impl_->stored.has_stored ? 0 : impl_->parts.key_bytes() + impl_->merged_bytes;
}

Result<State> SnapshotLoader::finish() {
  if (impl_->failed) return std::unexpected(*impl_->failed);
  const bool has_keys = impl_->keep == Keep::all;
  if ((!impl_->ended || !impl_->waiting.empty()) && (has_keys || !awaited_base()))
    return fail(Fault::corrupt, "snapshot that ends too early");
  if (!impl_->saved_indexes.hand_over(impl_->state.keyspace))
    return fail(Fault::corrupt, "snapshot with an index of other keys");
  // As the next entry would. Whether a paused index asks for that entry depends on it.
  if (const auto& shard = impl_->state.shard;
      shard != nullptr && shard->keeps_names && shard->map == nullptr)
    impl_->state.groups_with_names = std::max<uint64_t>(shard->data_groups, 1);
  if (has_keys && (!impl_->merger.is_done() || !impl_->parts.add_up_to(impl_->state.keyspace)))
    return fail(Fault::corrupt, "snapshot whose parts do not add up to its keys");
  if (impl_->state.sessions.last_id().value > impl_->last_session ||
      impl_->state.waiters.last_id() > impl_->last_waiter) {
    return fail(Fault::corrupt, "snapshot whose counters are below what they count");
  }
  impl_->state.sessions.restore_last_id(SessionId(impl_->last_session));
  impl_->state.waiters.restore_last_id(impl_->last_waiter);
  const std::shared_ptr<StoredValues>& values = impl_->stored.values;
  if (values != nullptr &&
      (!values->empty() || impl_->state.settings.tiering || values->ignores_tiering))
    impl_->state.stored_values = values;
  State state(std::move(impl_->state));
  impl_ = std::make_unique<Impl>();
  return state;
}

}  // namespace coterie::state
