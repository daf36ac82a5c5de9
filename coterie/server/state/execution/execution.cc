// See execution.h.
#include "coterie/server/state/execution/execution.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/change_journal.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/undo.h"
#include "coterie/server/state/execution/key_witness.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace {

// The note that feeds have of a key, if any covers it.
ChangeNote* change_note(Execution& x, std::string_view key) {
  return x.context().journal == nullptr ? nullptr : x.context().journal->find(x.db(), key);
}

// The scores and options of a sorted set are taken for members too, which does no harm.
NamedElements elements_named_by(const CommandDefinition& command,
                                std::span<const std::string_view> args) {
  if (command.has(trait_names_pairs)) return {args.subspan(1), 2};
  return command.has(trait_names_elements) ? NamedElements{args.subspan(1)} : NamedElements{};
}

search::Touched touched_by(const CommandDefinition& command,
                           std::span<const std::string_view> args) {
  if (command.family == Family::json)
    return {.path = args.size() > 1 && !command.has(trait_has_several_paths) ? args[1] : ""};
  if (!command.has(trait_names_pairs) && !command.has(trait_names_elements)) return {};
  return {args.subspan(1), command.has(trait_names_pairs) ? 2u : 1u};
}

}  // namespace

Edit::Edit(Execution* execution, const KeyPlace& place, Record* record, bool created)
    : execution_(execution), place_(place), record_(record), created_(created) {
  if (record_ == nullptr) return;
  COTERIE_ASSERT(!execution_->editing_);
  execution_->editing_ = true;
  execution_->note_use(place_, *record_);
  bytes_before_ = Keyspace::footprint_of(*record_);
}

Edit::Edit(Edit&& other) noexcept
    : execution_(other.execution_),
      place_(other.place_),
      record_(std::exchange(other.record_, nullptr)),
      bytes_before_(other.bytes_before_),
      created_(other.created_),
      changed_(other.changed_) {}

Value& Edit::change() {
  COTERIE_ASSERT(record_ != nullptr);
  if (!changed_) {
    record_->revision = execution_->take_revision();
    if (created_) execution_->note_creation(place_);
    execution_->note_change(place_.key);
    if (ChangeNote* note = change_note(*execution_, place_.key)) {
      ++note->other_edits;
      note->replaced |= created_;
    }
    execution_->writable().forget_fields(execution_->db_, *record_);
    // The command may replace expired fields before the core has come to announce them.
    if (record_->has_expired_fields(execution_->expiry_ms()))
      execution_->notify(EventClass::hash, "hexpired", place_.key);
  }
  changed_ = true;
  return record_->value;
}

void Edit::notify(std::string_view event) const {
  if (changed_) execution_->notify(event_class_of(type()), event, place_.key);
}

Value& Edit::change_unwatched(bool is_recorded) {
  COTERIE_ASSERT(record_ != nullptr);
  if (created_) return change();
  if (key_witness != nullptr) [[unlikely]]
    key_witness(*execution_, place_.key, KeyTouch::changed);
  execution_->take_revision();
  if (is_recorded) record_in_feeds();
  return record_->value;
}

void Edit::record_in_feeds() const {
  ChangeNote* note = change_note(*execution_, place_.key);
  if (note != nullptr && execution_->has(Feature::detailed_feeds)) note->changed = true;
}

Edit::~Edit() noexcept(false) {
  if (record_ == nullptr) return;
  execution_->editing_ = false;
  const StateData* state = execution_->context_.state;
  if (state != nullptr && is_breaking_off(state->stored_values)) return;
  Keyspace& keyspace = execution_->writable();
  keyspace.update_size(execution_->db_, *record_, bytes_before_,
                       created_ || keyspace.indexes().empty()
                           ? search::Touched()
                           : touched_by(execution_->command(), execution_->args()));
  if (changed_) keyspace.note_fields(execution_->db_, *record_);
  const bool only_expired_fields = record_->expired(execution_->expiry_ms());
  if ((created_ && !changed_) || only_expired_fields || record_->value.elements() == 0) {
    if (changed_) execution_->notify(EventClass::generic, "del", place_.key);
    keyspace.erase(execution_->db_, place_, execution_->expiry_ms());
  } else if (!record_->fits_value()) {
    keyspace.reallocate(execution_->db_, place_);
  }
}

bool Execution::may_grow(uint64_t bytes) { return may_grow(bytes, 0); }

bool Execution::may_grow(uint64_t bytes, uint64_t tiered) {
  if (context_.state == nullptr) return true;
  if (!has_room_for(state(), bytes, tiered)) {
    reply_.error(out_of_memory_error(state()));
    return false;
  }
  if (state().quotas == nullptr) return true;
  const std::string error = quota_refusal_of_growth(state(), command_, db_, args_, bytes);
  if (!error.empty()) reply_.error(error);
  return error.empty();
}

bool Execution::may_grow(Footprint added, Footprint freed) {
  if (context_.state == nullptr) return true;
  const uint64_t bytes = charged_bytes(state(), added);
  const uint64_t tiered = tiered_bytes(state(), added);
  return may_grow(bytes - std::min(bytes, charged_bytes(state(), freed)),
                  tiered - std::min(tiered, tiered_bytes(state(), freed)));
}

bool Execution::may_use(uint64_t bytes) {
  if (predates(Old::memory_limits) || context_.state == nullptr) return true;
  if (bytes <= working_bytes(state())) return true;
  reply_.error(
      fmt::format("OOM the command needs {} bytes of working memory, and the smallest node allows "
                  "{}: let it do less at a time",
                  bytes, working_bytes(state())));
  return false;
}

bool Execution::may_gather(uint64_t bytes, Footprint sources) {
  if (predates(Old::bounded_loads) || context_.state == nullptr || !state().settings.tiering)
    return true;
  uint64_t most = tiered_bytes_of_command_max(state());
  const uint64_t on_disk = tiered_bytes(state(), sources);
  if (on_disk <= most) return true;
  // The result from a large collection may also take the place of half the cache.
  most += std::min(sources.lately_storable, cache_room_bytes(state()) / 2);
  if (state().stored_values != nullptr) state().stored_values->gathered_bytes = bytes;
  if (bytes <= most + sources.heap - on_disk) return true;
  reply_.error(fmt::format(
      "OOM with tiering, the result may take {} bytes: name fewer keys or elements at a time",
      most));
  return false;
}

bool Execution::may_reply(uint64_t bytes) {
  if (predates(Old::memory_limits) || bytes <= reply_.room()) return true;
  reply_.error(reply_refused_error(reply_.bytes_max()));
  return false;
}

bool Execution::may_overflow_reply(const LargeReply& large) const {
  constexpr uint64_t framing_bytes = 32;
  if (predates(Old::memory_limits)) return false;
  const LargeReply::Cost cost = large.cost();
  return cost.elements > reply_.room() / framing_bytes || cost.bytes > reply_.room() / 2;
}

bool Execution::fits_reply(LargeReply&& large) {
  const LargeReply::Cost cost = large.cost();
  const uint64_t element_bytes = 1 + cost.bytes / std::max<uint64_t>(cost.elements, 1);
  const uint64_t elements = std::clamp<uint64_t>(LargeReply::slice_bytes / element_bytes, 1, 1'024);
  const uint64_t room = reply_.room();
  uint64_t bytes = 0;
  for (bool complete = false; !complete && bytes <= room;) {
    ReplyBuilder slice(0, room);
    complete = large.write(elements, slice);
    bytes += slice.size();
  }
  return may_reply(bytes);
}

KeyPlace Execution::place(std::string_view key) const {
  if (key.data() != last_place_.key.data() || key.size() != last_place_.key.size()) {
    if (key_witness != nullptr) [[unlikely]]
      key_witness(*this, key, KeyTouch::looked_up);
    // Only an argument is sure to stay as it is while this exists.
    if (args_.empty() || key.data() != args_[0].data()) return KeyPlace(key);
    last_place_ = KeyPlace(key);
  }
  return last_place_;
}

KeyPlace Execution::place_to_change(std::string_view key) {
  const KeyPlace at = place(key);
  if (context_.undo != nullptr) {
    if (command_.has(trait_names_member) && std::ssize(args_) + 1 == std::abs(command_.arity)) {
      context_.undo->save_member(db_, at, args_.back());
    } else {
      context_.undo->save(db_, at);
    }
  }
  if (context_.journal != nullptr)
    context_.journal->before_change(db_, at, elements_named_by(command_, args_));
  return at;
}

void Execution::prepare_to_change_all() {
  if (context_.undo != nullptr) context_.undo->save_all();
}

const Record* Execution::find(std::string_view key) const {
  const KeyPlace at = place(key);
  const Record* record = peek(at);
  if (record != nullptr) note_use(at, *record);
  return record;
}

const Record* Execution::peek(std::string_view key) const { return peek(place(key)); }

const Record* Execution::peek(const KeyPlace& place) const {
  const Record* record = keyspace().find(db_, place, expiry_ms());
  if (context_.activity == nullptr || (command_.flags & flag_readonly) == 0) return record;
  context_.activity->read(place.key, record != nullptr);
  if (record == nullptr) notify(EventClass::key_miss, "keymiss", place.key);
  return record;
}

const ClusterSettings& Execution::settings() const {
  return context_.settings != nullptr ? *context_.settings : default_cluster_settings();
}

Edit Execution::edit(std::string_view key) {
  const KeyPlace at = place_to_change(key);
  return Edit(this, at, writable().find_for_write(db_, at, expiry_ms()), false);
}

Edit Execution::edit_bytes(std::string_view key, uint64_t first, uint64_t count) {
  const KeyPlace at = place(key);
  if (context_.undo != nullptr) context_.undo->save_bytes(db_, at, first, count);
  if (context_.journal != nullptr) context_.journal->before_change(db_, at);
  return Edit(this, at, writable().find_for_write(db_, at, expiry_ms()), false);
}

void Execution::note_bytes_written(std::string_view key, uint64_t first, uint64_t count) {
  ChangeNote* note = change_note(*this, key);
  if (note == nullptr) return;
  --note->other_edits;
  note->written_first = std::min(note->written_first, first);
  note->written_end = std::max(note->written_end, first + count);
}

Edit Execution::edit_or_create(std::string_view key, ValueType type) {
  COTERIE_ASSERT(!editing_);
  const KeyPlace at = place_to_change(key);
  if (Record* record = writable().find_for_write(db_, at, expiry_ms()))
    return Edit(this, at, record, false);
  if (writable().put(db_, at, Value(type), Revision{}, no_deadline) != INT64_MIN) note_expiry(key);
  last_used_ = 0;  // as in note_put()
  return Edit(this, at, writable().find_for_write(db_, at, expiry_ms()), true);
}

void Execution::put(std::string_view key, Value value, int64_t deadline_ms) {
  COTERIE_ASSERT(!editing_);
  const KeyPlace at = place_to_change(key);
  const Record* record = nullptr;
  const int64_t end_before_ms =
      writable().put(db_, at, std::move(value), take_revision(), deadline_ms, &record);
  note_put(at, *record, end_before_ms);
}

void Execution::put(std::string_view key, std::string_view string, int64_t deadline_ms) {
  COTERIE_ASSERT(!editing_);
  const KeyPlace at = place_to_change(key);
  const Record* record = nullptr;
  const int64_t end_before_ms =
      writable().put(db_, at, string, take_revision(), deadline_ms, &record);
  note_put(at, *record, end_before_ms);
}

void Execution::note_put(const KeyPlace& place, const Record& record, int64_t end_before_ms) {
  if (end_before_ms <= expiry_ms()) {
    if (end_before_ms != INT64_MIN) note_expiry(place.key);
    note_creation(place);
    last_used_ = 0;  // it may have taken the place of that one
  }
  note_use(place, record);
  note_change(place.key);
  if (ChangeNote* note = change_note(*this, place.key)) note->replaced = true;
}

bool Execution::erase(std::string_view key) {
  COTERIE_ASSERT(!editing_);
  const uint64_t records_before = writable().records(db_);
  if (!writable().erase(db_, place_to_change(key), expiry_ms())) {
    if (writable().records(db_) < records_before) note_expiry(key);
    return false;
  }
  note_change(key);
  take_revision();
  return true;
}

bool Execution::delete_key(std::string_view key) {
  if (!erase(key)) return false;
  notify(EventClass::generic, "del", key);
  return true;
}

bool Execution::set_deadline(std::string_view key, int64_t deadline_ms) {
  COTERIE_ASSERT(!editing_);
  const KeyPlace at = place_to_change(key);
  if (deadline_ms <= expiry_ms()) return delete_key(key);
  if (writable().find(db_, at, expiry_ms()) == nullptr) return false;
  note_change(key);
  notify(EventClass::generic, deadline_ms == no_deadline ? "persist" : "expire", key);
  return writable().set_deadline(db_, at, deadline_ms, take_revision(), expiry_ms());
}

void Execution::flush(uint8_t db) {
  COTERIE_ASSERT(!editing_);
  prepare_to_change_all();
  {
    const FeedStreamsAside aside(context_.state, writable(), db);
    if (writable().size(db, expiry_ms()) > 0) take_revision();
    writable().flush(db);
  }
  // As in Redis, the indexes go too. In a sharded cluster, the catalog sees to that.
  if (db == 0 && !keyspace().indexes().empty() && state().shard == nullptr)
    writable().set_indexes({});
  if (context_.journal != nullptr) context_.journal->note_all_keys(db, ChangeNote::Kind::flush);
  changed_all_keys();
}

void Execution::swap_databases(uint8_t db, uint8_t other) {
  COTERIE_ASSERT(!editing_);
  prepare_to_change_all();
  const FeedStreamsAside aside(context_.state, writable(), db);
  const FeedStreamsAside other_aside(context_.state, writable(), other);
  writable().swap(db, other);
  for (const uint8_t filled : {db, other}) {
    if (context_.journal != nullptr)
      context_.journal->note_all_keys(filled, ChangeNote::Kind::swap);
    if (keyspace().size(filled, expiry_ms()) > 0 && context_.creations != nullptr)
      context_.creations->note_swap(filled, take_revision());
  }
  changed_all_keys();
}

void Execution::changed_all_keys() {
  if (context_.activity != nullptr) context_.activity->list(KeyAccess::Kind::all_changed);
}

void Execution::note_use(const KeyPlace& place, const Record& record) const {
  const uint64_t used = place.hash + db_;
  if (context_.activity == nullptr || std::exchange(last_used_, used) == used) return;
  if (!context_.activity->touches() && !command_.has(flag_touches)) return;
  context_.activity->used(db_, place.key, record.usage, *context_.settings);
}

void Execution::note_change(std::string_view key) {
  if (key_witness != nullptr) [[unlikely]]
    key_witness(*this, key, KeyTouch::changed);
  if (context_.activity != nullptr) context_.activity->changed(key);
  if (ChangeNote* note = change_note(*this, key)) note->changed = true;
}

void Execution::note_event(std::string_view event, std::string_view key) const {
  context_.journal->note_event(db_, key, event);
}

StateData& Execution::state_for_write() {
  COTERIE_ASSERT(context_.writable != nullptr);
  return const_cast<StateData&>(state());
}

// The command has come upon an expired record before the core has removed it.
void Execution::note_expiry(std::string_view key) {
  if (context_.activity != nullptr) context_.activity->changed_unasked(key, EventClass::expired);
  notify(EventClass::expired, "expired", key);
  if (ChangeNote* note = change_note(*this, key)) note->changed = true;
}

void Execution::publish_event(std::string_view event, std::string_view key) const {
  if (context_.published != nullptr) {
    state::publish_event(context_.event_classes, event, db_, key, *context_.published);
  } else if (context_.activity != nullptr) {
    state::publish_event(context_.event_classes, event, db_, key, context_.activity->published);
  }
}

void Execution::note_creation(const KeyPlace& place) {
  if (context_.undo != nullptr) {
    context_.undo->note_creation(db_, place, take_revision());
  } else if (context_.creations != nullptr) {
    context_.creations->note(db_, place, take_revision());
  }
  notify(EventClass::new_key, "new", place.key);
}

Revision Execution::take_revision() {
  COTERIE_ASSERT(context_.revision != nullptr);
  if (!taken_) taken_ = *context_.revision = context_.revision->next();
  return taken_;
}

void Execution::pushed(std::string_view key) {
  COTERIE_ASSERT(context_.writable != nullptr);
  if (context_.pushed == nullptr) return;  // nobody waits for anything
  auto& pushed = *context_.pushed;
  if (!pushed.empty() && pushed.back().first == db_ && pushed.back().second.view() == key) return;
  pushed.emplace_back(db_, Bytes(key));
}

void Execution::publish(std::string_view channel, std::string_view message, bool sharded) {
  COTERIE_ASSERT(context_.published != nullptr);
  context_.published->push_back({Payload::copy_of(channel), Payload::copy_of(message), sharded});
}

bool Execution::block(std::span<const std::string_view> keys, int64_t deadline_ms) {
  would_block_ = true;
  if (!context_.may_block) return false;
  blocking_request_ = BlockingRequest{{keys.begin(), keys.end()}, deadline_ms};
  return true;
}

}  // namespace coterie::state
