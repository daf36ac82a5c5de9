// See change_journal.h.
#include "coterie/server/state/data/change_journal.h"

#include <algorithm>

#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace {

// The least `whole_bytes` of the feeds that cover the key. None covers the stream of a feed.
std::optional<uint64_t> least_whole_bytes(const Feeds& feeds, uint8_t db, std::string_view key) {
  std::optional<uint64_t> least;
  for (const Feed& feed : feeds.all) {
    if (feed.db != db) continue;
    if (feed.name == key) return std::nullopt;
    if (feed.has_prefix_of(key))
      least = std::min({least.value_or(UINT64_MAX), feed.whole_bytes, feed.max_bytes / 4});
  }
  return least;
}

// These follow the main event of a command, as in SET ... EX and XADD ... MAXLEN.
bool is_side_event(std::string_view event) {
  return event == "expire" || event == "hexpire" || event == "xtrim" || event.starts_with("xgroup");
}

// Beyond this many, comparing the trees costs no more, and a note stays cheap to save.
constexpr size_t named_elements_max = 32;

// Makes the element in `to` what it is in `from`. Both have the same type, and no deadlines.
void copy_element(const Value& from, std::string_view name, Value& to) {
  if (from.is(ValueType::hash)) {
    const auto value = from.hash().find(name, INT64_MIN);
    value ? to.hash().set(name, value->view()) : to.hash().erase(name);
  } else if (from.is(ValueType::set)) {
    from.set().contains(name) ? to.set().add(name) : to.set().erase(name);
  } else {
    const auto score = from.sorted_set().score(name);
    score ? to.sorted_set().set(name, *score) : to.sorted_set().erase(name);
  }
}

bool can_name(const ChangeNote& note, const Value& value, const NamedElements& elements) {
  const bool has_names = value.is(ValueType::set) || value.is(ValueType::sorted_set) ||
                         (value.is(ValueType::hash) && !value.has_field_deadlines());
  return has_names && !elements.words.empty() &&
         note.named.size() + elements.words.size() / elements.step <= named_elements_max;
}

void keep_named(ChangeNote& note, const Value& value, const NamedElements& elements) {
  for (size_t i = 0; i < elements.words.size(); i += elements.step) {
    if (note.named.emplace(elements.words[i]).second)
      copy_element(value, elements.words[i], *note.before);
  }
}

// Rebuilds the whole earlier value from the present one.
void keep_whole(ChangeNote& note, const Value& value) {
  Value whole = value;
  for (const std::string& name : note.named) copy_element(*note.before, name, whole);
  note.before = std::move(whole);
  note.named.clear();
}

}  // namespace

std::optional<size_t> ChangeJournal::index_of(uint8_t db, std::string_view key) const {
  const auto fits = [&](size_t i) {
    return i >= first_valid_[db] && notes_[i].db == db && notes_[i].key.view() == key;
  };
  if (notes_.empty()) return std::nullopt;
  if (fits(notes_.size() - 1)) return notes_.size() - 1;
  for (size_t i = 0; i < std::min(notes_.size(), searched_notes); ++i) {
    if (fits(i)) return i;
  }
  if (by_hash_.empty()) return std::nullopt;
  const uint64_t hash = hash_of(key);
  for (auto one = by_hash_.lower_bound({hash, first_valid_[db]});
       one != by_hash_.end() && one->first == hash; ++one) {
    if (fits(one->second)) return one->second;
  }
  return std::nullopt;
}

ChangeNote* ChangeJournal::find(uint8_t db, std::string_view key) {
  const auto index = index_of(db, key);
  if (!index) return nullptr;
  ChangeNote& note = notes_[*index];
  if (note.serial != serial_) {
    saved_.emplace_back(*index, note);
    note.serial = serial_;
  }
  return &note;
}

ChangeNote* ChangeJournal::add(uint8_t db, const KeyPlace& place, const NamedElements& elements) {
  const auto whole_bytes = least_whole_bytes(*state_.feeds, db, place.key);
  if (!whole_bytes) return nullptr;
  if (notes_.size() >= searched_notes) by_hash_.emplace(place.hash, notes_.size());
  ChangeNote& note = notes_.emplace_back();
  note.db = db;
  note.serial = serial_;
  note.slot = place.plain_slot;
  note.hash = place.hash;
  note.key = Bytes(place.key);
  const Record* record = state_.keyspace.find(db, place, INT64_MIN);
  note.existed = record != nullptr;
  note.replaced = record == nullptr || record->expired(state_.now_ms);
  if (note.replaced || record->value.is(ValueType::string) ||
      record->value.is(ValueType::paged_string))
    return &note;
  if (record->value.content_bytes() <= *whole_bytes) return &note;
  if (can_name(note, record->value, elements)) {
    note.before.emplace(record->value.type());
    keep_named(note, record->value, elements);
    store_if_short(*note.before);
  } else {
    note.before = record->value;
  }
  return &note;
}

void ChangeJournal::before_change(uint8_t db, const KeyPlace& place,
                                  const NamedElements& elements) {
  ChangeNote* note = find(db, place.key);
  if (note == nullptr) add(db, place, elements);
  if (note == nullptr || note->named.empty() || note->replaced) return;
  const Record* record = state_.keyspace.find(db, place, INT64_MIN);
  if (record == nullptr) return;  // whatever comes next replaces it
  const size_t named_before = note->named.size();
  can_name(*note, record->value, elements) ? keep_named(*note, record->value, elements)
                                           : keep_whole(*note, record->value);
  if (note->named.size() != named_before) store_if_short(*note->before);
}

// A transaction can copy from more stored values than fit into memory.
void ChangeJournal::store_if_short(Value& before) {
  StoredValues* values = state_.stored_values.get();
  if (values == nullptr) return;
  const uint64_t bytes = before.footprint().unstored;
  copied_bytes_ += bytes;
  if (bytes == 0 || copied_bytes_ <= values->limits.changing_bytes_max) return;
  if (!before.can_be_stored()) return;
  if (StoredRef stored = values->store(before)) before = Value(std::move(stored));
}

void ChangeJournal::note_loss(uint8_t db, std::string_view key, std::string_view event) {
  ChangeNote* note = find(db, key);
  if (note == nullptr) note = add(db, KeyPlace(key));
  if (note == nullptr) return;
  note->existed = note->changed = true;
  note->event = Bytes(event);
}

void ChangeJournal::note_all_keys(uint8_t db, ChangeNote::Kind kind) {
  ChangeNote& note = notes_.emplace_back();
  note.kind = kind;
  note.db = db;
  first_valid_[db] = static_cast<uint32_t>(notes_.size());
}

void ChangeJournal::note_event(uint8_t db, std::string_view key, std::string_view event) {
  // Whether a miss is reported depends on the node.
  if (event == "new" || event == "keymiss") return;
  ChangeNote* note = find(db, key);
  if (note == nullptr) note = add(db, KeyPlace(key));  // some commands notify first
  if (note == nullptr) return;
  note->replaced |= event == "xsetid";  // ids and counts may come again
  if (note->event.empty() || !is_side_event(event)) note->event = Bytes(event);
}

ChangeJournal::Mark ChangeJournal::mark() {
  ++serial_;
  return {notes_.size(), saved_.size(), first_valid_};
}

void ChangeJournal::return_to(const Mark& mark) {
  for (; saved_.size() > mark.saved; saved_.pop_back())
    notes_[saved_.back().first] = std::move(saved_.back().second);
  for (; notes_.size() > mark.notes; notes_.pop_back())
    by_hash_.erase({notes_.back().hash, notes_.size() - 1});
  first_valid_ = mark.first_valid;
}

void ChangeJournal::clear() {
  notes_.clear();
  by_hash_.clear();
  saved_.clear();
  first_valid_ = {};
  copied_bytes_ = 0;
}

}  // namespace coterie::state
