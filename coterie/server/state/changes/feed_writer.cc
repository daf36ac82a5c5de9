// See feed_writer.h.
#include "coterie/server/state/changes/feed_writer.h"

#include <algorithm>
#include <map>

#include "coterie/base/features.h"
#include "coterie/server/state/changes/feed_merge.h"
#include "coterie/server/state/changes/value_patch.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

// These numbers are format. A value for which there is no delta is still recorded up to this size.
constexpr uint64_t recorded_bytes_least = 1u << 20;
constexpr uint64_t head_bytes = 256;  // for the fields that every entry has
constexpr StreamBlockSize feed_block_size = {.entries = 100, .bytes = 8'192};

bool is_too_long(const StreamEntries& entries, uint64_t limit_bytes) {
  return entries.content_bytes() > limit_bytes && entries.size() > 1;
}

// Whole blocks, which costs nothing, unless the feed is too small for that.
void trim_feed(StreamEntries& entries, uint64_t limit_bytes, const StateData& state) {
  while (is_too_long(entries, limit_bytes)) {
    const bool by_blocks =
        entries.content_bytes() > 8 * feed_block_size.bytes && entries.blocks().size() > 1;
    entries.trim({.length = entries.size() - (by_blocks ? entries.blocks().at(0)->entries : 1),
                  .below = std::nullopt,
                  .erases_names = state.has(Feature::erased_names)});
  }
}

void append_to_feed(Stream& stream, uint64_t epoch, StreamFields fields, uint64_t limit_bytes,
                    const StateData& state) {
  // No entry has the id at which the readers of an empty feed stand, and the next one will not tell it.
  if (stream.entries.size() == 0 && epoch > stream.last_id.ms &&
      !state.predates(Old::empty_feed_epochs))
    stream.highest_deleted = stream.last_id;
  stream.last_id = {std::max(epoch, stream.last_id.ms), stream.last_id.sequence + 1};
  const uint64_t unstored_before = stream.entries.unstored_bytes();
  stream.entries.append(stream.last_id, fields, feed_block_size);
  if (state.stored_values != nullptr && stream.entries.unstored_bytes() > unstored_before)
    stream.entries.count_change(*state.stored_values,
                                stream.entries.unstored_bytes() - unstored_before);
  ++stream.entries_added;
  trim_feed(stream.entries, limit_bytes, state);
}

std::string_view event_of(const ChangeNote& note) {
  if (note.kind == ChangeNote::Kind::flush) return "flush";
  return note.kind == ChangeNote::Kind::swap ? "swapdb" : note.event.view();
}

}  // namespace

void trim_feeds(StateData& state) {
  for (const Feed& feed : state.feeds->all) {
    const Stream* stream = stream_of(state, feed);
    const uint64_t limit_bytes = feed_limit_bytes(state, feed);
    if (stream == nullptr || !is_too_long(stream->entries, limit_bytes)) continue;
    if (state.shard != nullptr && is_locked(state, KeyPlace(feed.name))) continue;
    Record& own = *state.keyspace.find_for_write(feed.db, KeyPlace(feed.name), state.now_ms);
    const Footprint bytes_before = Keyspace::footprint_of(own);
    trim_feed(own.value.stream().change().entries, limit_bytes, state);
    state.keyspace.update_size(feed.db, own, bytes_before);
  }
}

void FeedWriter::write_journal() {
  if (state_.feeds != nullptr) {
    for (const Feed& feed : state_.feeds->all) {
      make_room_between_keys(state_.stored_values.get(), &state_.keyspace);
      find_changes(feed);
      if (changes_.empty()) continue;
      state_.shard == nullptr ? write_to(feed)
                              : write_to_outbox(feed, nullptr, tick_feed_clock(state_));
    }
  }
  last_chunk_ = {};
  journal_.clear();
}

void FeedWriter::end_part(const TransactionId& id, uint64_t clock) {
  if (state_.feeds != nullptr) {
    for (const Feed& feed : state_.feeds->all) {
      find_changes(feed);
      write_to_outbox(feed, &id, clock);
    }
  }
  last_chunk_ = {};
  journal_.clear();
}

void FeedWriter::find_changes(const Feed& feed) {
  changes_.clear();
  journal_.visit([&](const ChangeNote& note) {
    if (note.db != feed.db) return;
    if (note.kind != ChangeNote::Kind::key) return changes_.push_back({&note, nullptr});
    if (!note.changed || !feed.has_prefix_of(note.key.view())) return;
    KeyPlace place;
    place.key = note.key.view();
    place.hash = note.hash;
    place.plain_slot = note.slot;
    const Record* record = state_.keyspace.find(note.db, place, state_.now_ms);
    if (record != nullptr || note.existed) changes_.push_back({&note, record});
  });
}

void FeedWriter::write_to(const Feed& feed) {
  if (stream_name_ != feed.name) {
    stream_name_ = feed.name;
    stream_place_ = KeyPlace(stream_name_);
  }
  Record* own = state_.keyspace.find_for_write(feed.db, stream_place_, state_.now_ms);
  if (own == nullptr || !own->value.is(ValueType::stream)) return;  // readers are told so
  const Footprint bytes_before = Keyspace::footprint_of(*own);
  const uint64_t limit_bytes = feed_limit_bytes(state_, feed);
  Stream& stream = own->value.stream().change();
  for (const Change& change : changes_) {
    describe(feed, change, limit_bytes, &change == &changes_.back());
    append_to_feed(stream, feed.epoch, fields_.views(), limit_bytes, state_);
  }
  announce_entries(feed, *own, bytes_before);
}

void FeedWriter::write_to_outbox(const Feed& feed, const TransactionId* origin, uint64_t clock) {
  const uint64_t limit_bytes = feed_memory_bytes(state_, feed);
  const uint64_t room_bytes = chunk_room_bytes(state_);
  std::map<uint64_t, PayloadBuilder> by_clock;
  for (const Change& change : changes_) {
    const uint64_t earlier =
        origin != nullptr ? 0 : clock_of_locked_key(state_, change.note->key.view());
    PayloadBuilder& entries = by_clock[earlier != 0 ? earlier : clock];
    if (entries.size() > room_bytes) continue;  // they are lost anyway
    // No entry carries much more than recorded_bytes_least, so that it fits into a chunk.
    describe(feed, change, std::min({limit_bytes, room_bytes, 4 * recorded_bytes_least}), false);
    encode_command(entries, 0, 0, fields_.views());
  }
  for (auto& [own_clock, entries] : by_clock) {
    // Feeds with the same prefixes share their entries. The copy has none of the builder's spare room.
    if (entries.view() != last_chunk_.view()) last_chunk_ = Payload::copy_of(entries.view());
    const ShardState& shard = *state_.shard;
    add_to_outbox(state_, {feed.db, feed.name},
                  {own_clock, origin != nullptr ? *origin : TransactionId{{}, shard.group.value},
                   static_cast<uint16_t>(shard.owned.count()), last_chunk_},
                  limit_bytes);
  }
}

void FeedWriter::append_collected(const AppendStep& step) {
  const Feed* feed = find_feed(state_, step.feed.db, step.feed.name);
  if (feed == nullptr || stream_of(state_, *feed) == nullptr) return;
  Record& own = *state_.keyspace.find_for_write(feed->db, KeyPlace(feed->name), state_.now_ms);
  const Footprint bytes_before = Keyspace::footprint_of(own);
  const uint64_t limit_bytes = feed_limit_bytes(state_, *feed);
  Stream& stream = own.value.stream().change();
  if (step.after_loss) {
    stream.entries.trim({.length = 0, .below = std::nullopt});
    stream.last_id = {std::max(step.epoch, stream.last_id.ms), stream.last_id.sequence + 1};
    ++stream.entries_added;
  }
  visit_merged_entries(step.chunks, [&](StreamFields fields) {
    append_to_feed(stream, step.epoch, fields, limit_bytes, state_);
  });
  state_.revision = state_.revision.next();  // readers that wait in other groups look at it
  announce_entries(*feed, own, bytes_before);
}

void FeedWriter::announce_entries(const Feed& feed, Record& stream, Footprint bytes_before) {
  stream.revision = state_.revision;
  state_.keyspace.update_size(feed.db, stream, bytes_before);
  announce_change(state_, effects_, EventClass::stream, "xadd", feed.db, feed.name);
  if (!state_.waiters.empty()) pushed_.emplace_back(feed.db, Bytes(feed.name));
}

void FeedWriter::begin_entry(const Change& change, std::string_view op, bool is_last) {
  const Revision revision = change.record != nullptr ? change.record->revision : state_.revision;
  fields_.clear();
  fields_.add_number("revision", static_cast<int64_t>(revision.value));
  fields_.add_number("time", state_.now_ms);
  fields_.add("event", event_of(*change.note));
  fields_.add("op", op);
  fields_.add("end", is_last ? "1" : "0");
  if (change.record != nullptr) add_key_fields(fields_, *change.record);
}

void FeedWriter::describe(const Feed& feed, const Change& change, uint64_t limit_bytes,
                          bool is_last) {
  const ChangeNote& note = *change.note;
  if (note.kind != ChangeNote::Kind::key)
    return begin_entry(change, note.kind == ChangeNote::Kind::flush ? "flush" : "reset", is_last);
  if (note.key.size() > Feed::whole_bytes_max)
    return begin_entry({&note, nullptr}, "reset", is_last);
  if (change.record == nullptr) {
    begin_entry(change, "delete", is_last);
    return fields_.add("key", note.key.view());
  }
  const Value& value = change.record->value;
  const uint64_t value_bytes = value.content_bytes();
  const uint64_t recorded_bytes =
      std::min(std::max(feed.whole_bytes, recorded_bytes_least), limit_bytes / 4);
  const uint64_t bytes_max = recorded_bytes + head_bytes + note.key.size();
  if (value_bytes > std::min(feed.whole_bytes, recorded_bytes)) {
    begin_entry(change, "patch", is_last);
    if (add_patch_fields(fields_, note, value, state_.now_ms, bytes_max)) return;
  }
  if (value_bytes <= recorded_bytes) {
    // The fields can take more than the estimate of the value, as when a stream repeats its ids.
    begin_entry(change, "put", is_last);
    const Detail detail = state_.has(Feature::detailed_feeds) ? Detail::more : Detail::elements;
    if (!add_value_fields(fields_, value, state_.now_ms, {}, 3 * bytes_max, detail)) return;
  }
  begin_entry(change, "reload", is_last);
}

}  // namespace coterie::state
