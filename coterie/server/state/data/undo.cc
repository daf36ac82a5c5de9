// See undo.h.
#include "coterie/server/state/data/undo.h"

#include <algorithm>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/keyspace/value_sweep.h"

namespace coterie::state {

Undo::Undo(StateData& state, ApplyEffects& effects, Pushed& pushed, ChangeJournal& journal,
           size_t steps_count)
    : state_(state),
      effects_(effects),
      pushed_(pushed),
      journal_(journal),
      journal_mark_(journal.mark()),
      revision_(state.revision),
      published_count_(effects.published.size()),
      pushed_count_(pushed.size()),
      accesses_count_(state.activity == nullptr ? 0 : state.activity->accesses.size()),
      steps_count_(steps_count) {}

Undo::Saved* Undo::find(uint8_t db, const KeyPlace& place) {
  for (Saved& saved : saved_) {
    if (saved.hash == place.hash && saved.db == db && saved.record->key() == place.key)
      return &saved;
  }
  return nullptr;
}

void Undo::save(uint8_t db, const KeyPlace& place) {
  if (outer_ != nullptr) outer_->save(db, place);
  if (all_ != nullptr || find(db, place) != nullptr) return;
  if (saved_.size() == records_max) return save_all();
  saved_.reserve(8);
  // An expired one too: its event is still to come.
  const Record* record = state_.keyspace.find(db, place, INT64_MIN);
  saved_.push_back({db, place.hash, record != nullptr, SharedRecord(record), {}});
  if (record == nullptr) {
    saved_.back().record.assign(place.key, Value());
  } else if (record->deadline_ms() != no_deadline || record->has_field_deadlines()) {
    // Otherwise the write would make the copy, and the indexes of deadlines would have to follow it.
    saved_.back().record.reallocate();
  }
}

void Undo::save_bytes(uint8_t db, const KeyPlace& place, uint64_t first, uint64_t count) {
  constexpr size_t long_bytes_least = 1'024;
  if (outer_ != nullptr) outer_->save_bytes(db, place, first, count);
  if (all_ != nullptr || find(db, place) != nullptr) return;
  const Record* record = state_.keyspace.find(db, place, state_.now_ms);
  if (record == nullptr || !record->value.is(ValueType::string) ||
      record->value.string().size() < long_bytes_least)
    return save(db, place);
  const std::string_view string = record->value.string();
  // Once the saved pieces take about as much as the string, one copy of it ends their growth.
  const uint64_t piece_bytes = sizeof(SavedBytes) + place.key.size() + count;
  if (saved_bytes_.size() >= 8 && saved_bytes_.size() > string.size() / piece_bytes)
    return save(db, place);
  first = std::min<uint64_t>(first, string.size());
  saved_bytes_.push_back({db, Bytes(place.key), record->revision, string.size(),
                          static_cast<size_t>(first), Bytes(string.substr(first, count))});
}

void Undo::save_member(uint8_t db, const KeyPlace& place, std::string_view member) {
  if (outer_ != nullptr) outer_->save_member(db, place, member);
  if (all_ != nullptr || find(db, place) != nullptr) return;
  constexpr size_t members_max = 64, name_bytes_max = 1'024;
  const Record* record = state_.keyspace.find(db, place, state_.now_ms);
  // With its last member the key would go.
  const bool is_large = record != nullptr && record->value.is(ValueType::sorted_set) &&
                        !record->value.sorted_set().is_packed() && record->value.elements() > 1;
  if (!is_large || saved_members_.size() == members_max ||
      place.key.size() + member.size() > name_bytes_max)
    return save(db, place);
  saved_members_.push_back({db, Bytes(place.key), record->revision, Bytes(member),
                            record->value.sorted_set().score(member)});
}

void Undo::save_all() {
  if (outer_ != nullptr) outer_->save_all();
  if (all_ != nullptr) return;
  all_ = std::make_unique<All>(All{state_.keyspace, state_.creations});
  note_creations();
}

void Undo::note_creation(uint8_t db, const KeyPlace& place, Revision revision) {
  if (outer_ != nullptr) return;
  if (all_ != nullptr) return state_.creations.note(db, place, revision);
  find(db, place)->created = revision;
}

// Creations takes them in the order of their revisions.
void Undo::note_creations() {
  Saved* created[records_max];
  Saved** end = created;
  for (Saved& saved : saved_) {
    if (saved.created) *end++ = &saved;
  }
  std::sort(created, end, [](const Saved* a, const Saved* b) {
    return std::pair(a->created, a) < std::pair(b->created, b);
  });
  for (Saved* saved : std::span(created, end)) {
    state_.creations.note(saved->db, KeyPlace(saved->record->key()),
                          std::exchange(saved->created, {}));
  }
}

void Undo::restore_bytes() {
  const auto record_of = [&](const SavedBytes& saved) -> Record& {
    make_room_between_keys(state_.stored_values.get(), &state_.keyspace);
    return *state_.keyspace.find_for_write(saved.db, KeyPlace(saved.key.view()), state_.now_ms);
  };
  for (auto saved = saved_bytes_.rbegin(); saved != saved_bytes_.rend(); ++saved) {
    Record& record = record_of(*saved);
    record.revision = saved->revision;
    const Footprint bytes_before = Keyspace::footprint_of(record);  // it may be stored by now
    std::ranges::copy(saved->bytes.view(), record.value.string_for_write() + saved->first);
    state_.keyspace.update_size(saved->db, record, bytes_before);
  }
  // The oldest first, so that each string is cut once.
  for (const SavedBytes& saved : saved_bytes_) {
    Record& record = record_of(saved);
    if (record.value.string_size() <= saved.size) continue;
    const Footprint bytes_before = Keyspace::footprint_of(record);
    record.value = Value(record.value.string().substr(0, saved.size));
    state_.keyspace.update_size(saved.db, record, bytes_before);
  }
}

void Undo::restore_members() {
  for (auto saved = saved_members_.rbegin(); saved != saved_members_.rend(); ++saved) {
    make_room_between_keys(state_.stored_values.get(), &state_.keyspace);
    Record& record =
        *state_.keyspace.find_for_write(saved->db, KeyPlace(saved->key.view()), state_.now_ms);
    const Footprint bytes_before = Keyspace::footprint_of(record);
    record.revision = saved->revision;
    if (saved->score) {
      record.value.sorted_set().set(saved->member.view(), *saved->score);
    } else {
      record.value.sorted_set().erase(saved->member.view());
    }
    state_.keyspace.update_size(saved->db, record, bytes_before);
  }
}

void Undo::roll_back() {
  if (outer_ != nullptr) outer_->save_all();  // its pieces fit the keys only as they are now
  if (all_ != nullptr) {
    state_.keyspace = std::move(all_->keyspace);
    state_.creations = std::move(all_->creations);
  }
  for (Saved& saved : saved_) {
    const Record& record = *saved.record;
    const KeyPlace place(record.key());
    state_.keyspace.erase(saved.db, place, state_.now_ms);
    if (!saved.existed) continue;
    const Record* restored = nullptr;
    state_.keyspace.put(saved.db, place, record.value, record.revision, record.deadline_ms(),
                        &restored);
    restored->usage = record.usage;
  }
  saved_.clear();
  restore_bytes();
  restore_members();
  state_.revision = revision_;
  effects_.published.resize(published_count_);
  pushed_.resize(pushed_count_);
  journal_.return_to(journal_mark_);
  if (state_.activity != nullptr) state_.activity->accesses.resize(accesses_count_);
}

}  // namespace coterie::state
