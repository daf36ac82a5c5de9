// A frozen State turned into frames (snapshot_format.h), a bounded piece at a time. The place where
// it stands is a rank in a tree that nobody changes any more, so going on costs a descent.
#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/snapshot/increments.h"
#include "coterie/server/state/snapshot/saved_blocks.h"
#include "coterie/server/state/snapshot/saved_indexes.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/server/state/snapshot/stored_frames.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

using snapshot::FrameKind;
using snapshot::FrameWriter;

struct SnapshotSource::Impl {
  enum class Stage : uint8_t {
    header,
    changes,
    saved_indexes,
    records,
    sessions,
    waiters,
    once,
    once_retired,
    fences,
    scripts,
    creations,
    subscribers,
    imports,
    end,
    done
  };

  // A snapshot must not keep alive what it does not write.
  explicit Impl(StateData frozen) : state(std::move(frozen)) {
    COTERIE_ASSERT(!state.keys_dropped);
    state.view_copies = nullptr;
    indexes.assign(state.keyspace.indexes().begin(), state.keyspace.indexes().end());
    state.keyspace.release_deadlines();
  }

  void fill(PayloadBuilder& out, size_t size_bytes);
  void stream_tail(PayloadBuilder& out, size_t size_bytes);
  // Each writes one frame or some, or goes on to the next stage.
  void put_header(FrameWriter& frame);
  void put_records(PayloadBuilder& out, size_t size_bytes);
  void put_record(FrameWriter& frame, const Record& record);
  bool pass_over(const Record& record);  // false: only a part of it
  bool is_full(const PayloadBuilder& out, size_t size_bytes) const {
    return out.size() + passed_bytes >= size_bytes;
  }
  void put_elements(FrameWriter& frame, const Value& of);
  void put_block(PayloadBuilder& out);
  void put_leaves(FrameWriter& frame);
  void put_sessions(FrameWriter& frame);
  void put_session_replies(FrameWriter& frame, const Session& session);
  void put_waiter(FrameWriter& frame);
  void put_once(FrameWriter& frame);
  void put_once_retired(FrameWriter& frame);
  void put_fence(FrameWriter& frame);
  void put_script(FrameWriter& frame);
  void put_creations(FrameWriter& frame);
  void put_subscribers(FrameWriter& frame);

  void keep_tail(const Bytes& bytes) {
    tail_owner = bytes;
    tail = tail_owner.view();
  }
  void keep_tail(const Payload& payload) {
    tail_payload = payload;
    tail = tail_payload.view();
  }
  void go_on(Stage next) {
    stage = next;
    rank = part = 0;
  }

  StateData state;
  std::vector<std::shared_ptr<search::Index>>
      indexes;  // later only for the documents of stored values
  SavedIndexWriter saved_indexes;
  ImportFrames imports{state};
  Stage stage = Stage::header;
  uint8_t db = 0;
  uint16_t slot = 0;
  uint64_t rank = 0;     // of the next record of the slot, waiter, client, fence
  uint64_t part = 0;     // of the next reply of a session or client; 0: it was not begun
  uint64_t element = 0;  // of the next element of `value`
  Value value;           // the record's that is being written
  snapshot::ElementWriter::Bookmark bookmark;
  bool in_value = false;
  bool is_by_trees = false;  // `element` is then a position
  bool is_in_blocks = false;
  uint64_t in_session = 0;  // the session whose replies are being written; 0: none
  uint64_t next_session = 0;
  std::string_view tail;  // the rest of the last frame's last byte string
  Bytes tail_owner;
  Payload tail_payload;
  uint64_t bytes_before = 0;
  uint32_t crc = 0;
  uint32_t checkpoint = 0;
  std::optional<IncrementWriter> increment;
  std::optional<BlockWriter> blocks;
  PayloadBuilder block;
  uint64_t passed_bytes = 0;  // the work of leaving keys and blocks out, for this piece
  uint64_t work_bytes = 0, keys_begin = 0, keys_end = 0;
  uint64_t keys_left = 0;
  uint32_t released = 0;  // slots, of all databases in a row
};

SnapshotSource::SnapshotSource(State frozen, uint32_t checkpoint)
    : impl_(std::make_unique<Impl>(frozen.data())) {
  impl_->checkpoint = checkpoint;
  impl_->keys_left = impl_->state.keyspace.records();
}
SnapshotSource::~SnapshotSource() = default;
SnapshotSource::SnapshotSource(SnapshotSource&&) noexcept = default;
SnapshotSource& SnapshotSource::operator=(SnapshotSource&&) noexcept = default;

void SnapshotSource::cut_into_blocks(const SavedBlocks& older) {
  const StateData& state = impl_->state;
  if (!state.predates(Old::cold_collections) && state.stored_values == nullptr &&
      !state.settings.tiering)
    impl_->blocks.emplace(older);
}

SavedBlocks SnapshotSource::take_blocks() {
  return impl_->blocks ? impl_->blocks->take() : SavedBlocks();
}

uint64_t SnapshotSource::kept_bytes() const {
  return impl_->blocks ? impl_->blocks->kept_bytes() : 0;
}

void SnapshotSource::keep_to(ChangedKeys changes) {
  if (impl_->blocks) impl_->blocks->keep_to(changes.places());
  impl_->increment.emplace(std::move(changes));
}

void SnapshotSource::save_indexes(uint64_t words_least) {
  if (!impl_->increment && !impl_->state.predates(Old::compact_indexes))
    impl_->saved_indexes.choose(impl_->indexes, words_least);
}

uint64_t SnapshotSource::work_bytes() const { return impl_->work_bytes; }
uint64_t SnapshotSource::key_bytes() const { return impl_->keys_end - impl_->keys_begin; }

std::optional<Payload> SnapshotSource::next(size_t size_bytes) {
  if (impl_->stage == Impl::Stage::done) return std::nullopt;
  size_bytes = std::max<size_t>(size_bytes, 1);
  PayloadBuilder out(size_bytes + 4096);
  impl_->fill(out, size_bytes);
  if (impl_->state.stored_values != nullptr) impl_->state.stored_values->trim();
  if (impl_->stage == Impl::Stage::end && impl_->tail.empty()) {
    impl_->crc = crc32c(out.view(), impl_->crc);
    impl_->bytes_before += out.size();
    FrameWriter frame(out);
    frame.begin(FrameKind::end);
    frame.put(impl_->bytes_before);
    frame.put(impl_->crc);
    frame.end();
    impl_->go_on(Impl::Stage::done);
  } else {
    impl_->crc = crc32c(out.view(), impl_->crc);
    impl_->bytes_before += out.size();
  }
  impl_->work_bytes += out.size() + std::exchange(impl_->passed_bytes, 0);
  return out.take();
}

void SnapshotSource::want_values(size_t size_bytes, WantedValues& wanted) const {
  const Impl& at = *impl_;
  if (at.state.stored_values == nullptr) return;
  at.imports.want_values(wanted);
  // Below level 18, a checkpoint holds the contents of blocks.
  if (at.checkpoint != 0 && (at.is_by_trees || !at.value.has_stored_leaves())) return;
  const uint64_t most = size_bytes + FrameWriter::tail_bytes_least;
  const uint64_t bytes =
      at.is_by_trees ? CollectionTrees::of(at.value).want_positions(at.element, most, wanted)
      : at.in_value  ? want_content(at.value, at.element - 1, most, wanted)
                     : 0;
  if (bytes < most && at.checkpoint == 0)
    want_records(at.state.keyspace, at.db, at.slot, at.rank, most - bytes, wanted);
}

void SnapshotSource::release_sent_keys() {
  Impl& at = *impl_;
  Keyspace& keyspace = at.state.keyspace;
  while (at.released < uint32_t{at.db} * slots + at.slot) {
    const auto db = static_cast<uint8_t>(at.released / slots);
    const auto slot = static_cast<uint16_t>(at.released % slots);
    keyspace.release_slot(db, slot);
    at.released += (keyspace.records(db) == 0 ? slots : keyspace.next_used_slot(db, slot)) - slot;
  }
}

uint64_t SnapshotSource::keys_left() const { return impl_->keys_left; }

void SnapshotSource::Impl::fill(PayloadBuilder& out, size_t size_bytes) {
  FrameWriter frame(out);
  while (!is_full(out, size_bytes)) {
    if (!tail.empty()) {
      stream_tail(out, size_bytes);
    } else if (is_in_blocks) {
      put_block(out);
    } else if (in_value) {
      is_by_trees ? put_leaves(frame) : put_elements(frame, value);
    } else {
      switch (stage) {
        case Stage::header:
          put_header(frame);
          break;
        case Stage::changes:
          if (!increment || !increment->write_next(state.keyspace, frame))
            go_on(Stage::saved_indexes);
          keys_begin = keys_end = bytes_before + out.size();
          break;
        case Stage::saved_indexes:
          if (!saved_indexes.write_next(frame)) go_on(Stage::records);
          break;
        case Stage::records:
          put_records(out, size_bytes);
          keys_end = bytes_before + out.size();
          break;
        case Stage::sessions:
          put_sessions(frame);
          break;
        case Stage::waiters:
          put_waiter(frame);
          break;
        case Stage::once:
          put_once(frame);
          break;
        case Stage::once_retired:
          put_once_retired(frame);
          break;
        case Stage::fences:
          put_fence(frame);
          break;
        case Stage::scripts:
          put_script(frame);
          break;
        case Stage::creations:
          put_creations(frame);
          break;
        case Stage::subscribers:
          put_subscribers(frame);
          break;
        case Stage::imports:
          if (!imports.write_next(frame)) go_on(Stage::end);
          if (state.stored_values != nullptr) return;  // want_values() looks one frame ahead
          break;
        case Stage::end:
        case Stage::done:
          return;
      }
    }
  }
}

void SnapshotSource::Impl::stream_tail(PayloadBuilder& out, size_t size_bytes) {
  const size_t count = std::min(tail.size(), size_bytes - out.size());
  out.append(tail.substr(0, count));
  tail.remove_prefix(count);
  if (!tail.empty()) return;
  tail_owner = Bytes();
  tail_payload = Payload();
}

void SnapshotSource::Impl::put_header(FrameWriter& frame) {
  frame.begin(FrameKind::header);
  const bool with_level = !state.predates(Old::stored_level);
  frame.put(snapshot::format_version_of(state.feature_level));
  frame.put(state.applied.value);
  frame.put(state.applied_term.value);
  frame.put(state.now_ms);
  frame.put(state.revision.value);
  frame.put(state.sessions.last_id().value);
  frame.put(state.waiters.last_id());
  frame.put(state.once.uses());
  if (with_level) {
    frame.put(state.feature_level);
    frame.put(state.creations.begun().value);
    if (state.told_us != 0) frame.put(state.told_us);
  }
  frame.end();
  if (const std::string settings = state.settings.encode(); !settings.empty()) {
    frame.begin(FrameKind::settings);
    frame.put_bytes(settings);
    frame.end();
  }
  if (state.creations.last_swap()) {
    frame.begin(FrameKind::swaps);
    for (uint8_t each = 0; each < databases; ++each)
      frame.put(state.creations.last_swap(each).value);
    frame.end();
  }
  write_prefixes(state, frame);
  write_quotas(state, frame);
  write_indexes(state, frame);
  write_user_limits(state, frame);
  write_eventual_marks(state, frame);
  write_import(state, frame);
  write_feeds(state, frame);
  write_views(state, frame);
  write_shard_state(state, frame);
  if (state.users != nullptr) {
    frame.begin(FrameKind::users);
    const Payload users = Payload::copy_of(state.users->encode());
    if (frame.put_bytes_or_tail(users.view())) keep_tail(users);
    frame.end(tail.size());
  }
  if (checkpoint == 0 || state.stored_values == nullptr) indexes.clear();
  go_on(Stage::changes);
}

void SnapshotSource::Impl::put_records(PayloadBuilder& out, size_t size_bytes) {
  if (db == databases) return go_on(Stage::sessions);
  if (state.keyspace.records(db) > 0) {
    FrameWriter frame(out);
    for (; slot < slots; slot = state.keyspace.next_used_slot(db, slot), rank = 0) {
      const Keyspace::SlotTable* table = state.keyspace.slot_table(db, slot);
      if (table == nullptr) continue;
      const auto take = [&](const SharedRecord& record) {
        if (is_full(out, size_bytes) || in_value || !tail.empty()) return false;
        if (!increment || increment->has(table->place_at(rank))) {
          put_record(frame, *record);
        } else if (!pass_over(*record)) {
          return false;
        }
        ++rank;
        --keys_left;
        return true;
      };
      const uint64_t size = table->size();
      if (increment && state.stored_values == nullptr) {
        // A visit would fetch every record from memory, and few of them are read.
        while (rank < size && take(*table->at(rank))) continue;
      } else {
        table->visit(rank, take);
      }
      if (rank < size) return;
    }
  }
  ++db;
  slot = 0;
  rank = 0;
}

// The older snapshot names its stored values, so this checkpoint must keep them.
bool SnapshotSource::Impl::pass_over(const Record& record) {
  constexpr uint64_t work_of_key = 8, work_of_name = 32;
  passed_bytes += work_of_key;
  if (state.stored_values == nullptr) return true;
  passed_bytes += work_of_name * keep_stored(record.value, part, checkpoint);
  return part == 0;
}

void SnapshotSource::Impl::put_record(FrameWriter& frame, const Record& record) {
  if (checkpoint != 0 && record.value.is_stored() &&
      (!record.has_field_deadlines() || !state.predates(Old::cold_field_deadlines)))
    return write_stored_record(frame, db, record, checkpoint, indexes);
  if (is_written_by_trees(state, record.value, checkpoint)) {
    write_record_by_trees(frame, db, record, checkpoint, indexes);
    value = record.value;
    element = 0;
    in_value = is_by_trees = true;
    return;
  }
  const FrameKind kind = record.has_field_deadlines() ? FrameKind::timed_hash : FrameKind::record;
  is_in_blocks = blocks && blocks->is_for(record.value);
  const bool is_changed = is_in_blocks && blocks->begin(db, record);
  frame.begin(is_changed ? FrameKind::changed_record : kind);
  if (is_changed) frame.put(static_cast<uint8_t>(kind));
  frame.put(db);
  frame.put(static_cast<uint8_t>(record.value.type()));
  frame.put(record.revision.value);
  frame.put(record.deadline_ms());
  frame.put(record.value.elements());
  frame.put_bytes(record.key());
  element = 0;
  in_value = is_in_blocks;
  is_in_blocks ? frame.end() : put_elements(frame, record.value);
  if (in_value) value = record.value;
}

// Elements up to the end of the value or of the frame, which the caller has begun for a record.
void SnapshotSource::Impl::put_elements(FrameWriter& frame, const Value& of) {
  const uint64_t named =
      in_value && checkpoint != 0 ? write_stored_blocks(frame, of, element, checkpoint) : 0;
  element += named;
  if (named == 0) {
    if (in_value) frame.begin(FrameKind::elements);
    in_value = true;
    snapshot::ElementWriter out(frame, &bookmark);
    out.stops_at_stored_blocks = checkpoint != 0;
    element += of.write_elements(element, out);
    if (!out.tail().empty()) keep_tail(out.tail());
    frame.end(tail.size());
  }
  if (element < of.elements()) return;
  in_value = false;
  value = Value();
}

void SnapshotSource::Impl::put_block(PayloadBuilder& out) {
  block.clear();
  FrameWriter frame(block);
  frame.begin(FrameKind::elements);
  snapshot::ElementWriter elements(frame, &bookmark);
  elements.block_bytes = blocks->block_bytes();
  element += value.write_elements(element, elements);
  frame.end(elements.tail().size());
  in_value = is_in_blocks = element < value.elements();
  if (!blocks->put(block.view(), elements.tail().view(), !in_value, out)) {
    passed_bytes += block.size() + elements.tail().size();
  } else if (!elements.tail().empty()) {
    keep_tail(elements.tail());
  }
  if (!in_value) value = Value();
}

void SnapshotSource::Impl::put_leaves(FrameWriter& frame) {
  const CollectionTrees trees = CollectionTrees::of(value);
  element = write_leaves(frame, trees, element, checkpoint);
  if (element < trees.positions()) return;
  in_value = is_by_trees = false;
  value = Value();
}

void SnapshotSource::Impl::put_sessions(FrameWriter& frame) {
  const auto& all = state.sessions.all();
  if (in_session != 0) return put_session_replies(frame, all.at(SessionId(in_session)));
  const auto next = all.lower_bound(SessionId(next_session));
  if (next == all.end()) return go_on(Stage::waiters);
  const auto& [id, session] = *next;
  frame.begin(FrameKind::session);
  frame.put(id.value);
  frame.put(session.node.value);
  frame.put(session.replica.high);
  frame.put(session.replica.low);
  frame.put(session.nonce);
  frame.put(session.last_applied);
  frame.put(session.acknowledged);
  frame.put(session.heard_ms);
  frame.end();
  in_session = id.value;
  next_session = id.value + 1;
  part = 0;
}

void SnapshotSource::Impl::put_session_replies(FrameWriter& frame, const Session& session) {
  const uint64_t kept = session.kept.size();
  if (part < kept) {
    frame.begin(FrameKind::kept_reply);
    session.kept.visit(part, [&](const Reply& reply) {
      if (frame.put_bytes_or_tail(reply.view())) keep_tail(reply);
      ++part;
      return tail.empty() && frame.frame_bytes() < FrameWriter::tail_bytes_least;
    });
    frame.end(tail.size());
    return;
  }
  if (part - kept == session.late.size()) {
    in_session = 0;
    return;
  }
  const LateReply& late = *session.late.at(part++ - kept);
  frame.begin(FrameKind::late_reply);
  frame.put(late.number);
  frame.put(late.given_after);
  if (frame.put_bytes_or_tail(late.reply.view())) keep_tail(late.reply);
  frame.end(tail.size());
}

void SnapshotSource::Impl::put_waiter(FrameWriter& frame) {
  if (rank == state.waiters.size()) return go_on(Stage::once);
  state.waiters.visit(rank++, [&](const Waiter& waiter) {
    if (waiter.reservation) {
      frame.begin(FrameKind::reservation);
      frame.put(waiter.reservation->until_ms);
      frame.put_bytes(waiter.reservation->key.view());
      frame.put_bytes(waiter.reservation->group.view());
      frame.end();
    }
    frame.begin(FrameKind::waiter);
    frame.put(waiter.id);
    frame.put(waiter.session.value);
    frame.put(waiter.number);
    frame.put(waiter.deadline_ms);
    frame.put(static_cast<uint32_t>(waiter.keys.size()));
    for (const Bytes& key : waiter.keys) frame.put_bytes(key.view());
    if (frame.put_bytes_or_tail(waiter.command.view())) keep_tail(waiter.command);
    frame.end(tail.size());
    return false;
  });
}

void SnapshotSource::Impl::put_once(FrameWriter& frame) {
  if (rank == state.once.clients()) return go_on(Stage::once_retired);
  state.once.visit(rank, [&](const OnceClient& client) {
    if (part == 0) {
      frame.begin(FrameKind::once_client);
      frame.put_bytes(client.name.view());
      frame.put(client.expired_below);
      frame.put(client.used_ms);
      frame.put(client.use);
      frame.put(client.kept.size());
      frame.end();
    } else {
      const OnceReply& once = *client.kept.at(part - 1);
      frame.begin(FrameKind::once_reply);
      frame.put(once.number | (once.command != 0 ? snapshot::once_reply_has_command : 0));
      if (once.command != 0) frame.put(once.command);
      if (frame.put_bytes_or_tail(once.reply.view())) keep_tail(once.reply);
      frame.end(tail.size());
    }
    if (part++ == client.kept.size()) {
      ++rank;
      part = 0;
    }
    return false;
  });
}

void SnapshotSource::Impl::put_once_retired(FrameWriter& frame) {
  if (rank == state.once.retired().buckets()) return go_on(Stage::fences);
  frame.begin(FrameKind::once_retired);
  state.once.retired().write(rank++, frame);
  frame.end();
}

void SnapshotSource::Impl::put_fence(FrameWriter& frame) {
  if (rank == state.fences.frames()) return go_on(Stage::scripts);
  state.fences.write(rank++, frame);
}

void SnapshotSource::Impl::put_script(FrameWriter& frame) {
  if (rank < state.scripts.size()) return state.scripts.write(rank++, frame);
  if (part < state.libraries.size()) return state.libraries.write(part++, frame);
  go_on(Stage::creations);
}

void SnapshotSource::Impl::put_creations(FrameWriter& frame) {
  if (rank == state.creations.buckets()) return go_on(Stage::subscribers);
  state.creations.visit(rank++, [&](const CreationBucket& bucket) {
    frame.begin(FrameKind::creations);
    frame.put(bucket.number);
    frame.put(bucket.forgotten.value);
    for (unsigned i = 0; i < bucket.named; ++i) {
      frame.put(bucket.creations[i].hash);
      frame.put(bucket.creations[i].revision.value);
    }
    frame.end();
    return false;
  });
}

void SnapshotSource::Impl::put_subscribers(FrameWriter& frame) {
  Bytes name;
  if (!state.subscribers.write(part, rank, frame, name)) return go_on(Stage::imports);
  keep_tail(name);
}

}  // namespace coterie::state
