// See unindexed.h.
#include "coterie/server/state/search/query/unindexed.h"

#include "coterie/server/state/values/stored_values.h"

namespace coterie::state::search {

uint64_t Unindexed::count_most() const {
  uint64_t count = index_.backlog.empty() && !widens_ ? 0 : keys_.records(0);
  for (const DeadlineIndex* due : keys_.due_indexes(0)) count += due->passed(now_ms_);
  return count;
}

Document Unindexed::document_of(const Record& record, int64_t& work) const {
  constexpr int64_t work_of_any_key = 8, bytes_for_each_step = 16;
  Document present =
      with_words_ ? Document::of(*index_.schema, record.key(), record.value, now_ms_)
                  : Document::without_words(*index_.schema, record.key(), record.value, now_ms_);
  if (values_ != nullptr) values_->trim();
  work -=
      work_of_any_key + static_cast<int64_t>(Keyspace::record_bytes(record)) / bytes_for_each_step;
  return present;
}

void Unindexed::examine(const Record& record, const NumberedDocument* outdated, int64_t& work,
                        const Visit& visit) {
  if (record.expired(now_ms_)) return visit(outdated, nullptr);
  const Document present = document_of(record, work);
  visit(outdated, &present);
}

// False also for a key that a list of deadlines has.
bool Unindexed::has_added_fields(const Record& record, size_t first, int64_t& work) const {
  if (first == index_.schema->fields.size() || record.deadline_ms() <= now_ms_) return false;
  const bool has = (index_.schema->is_json || record.value.hash().first_deadline_ms() > now_ms_) &&
                   Document::has_fields_from(first, *index_.schema, record.value);
  if (values_ != nullptr) values_->trim();
  work -= static_cast<int64_t>(4 + (index_.schema->fields.size() - first) / 2);
  return has;
}

bool Unindexed::fails_by_added_field(const NumberedDocument& document, bool omits_misfits,
                                     int64_t& work) const {
  if (widens_ || index_.widening.added == 0) return false;
  const KeyPlace place(document.key());
  const Record& record = *keys_.find(0, place, INT64_MIN);
  const size_t first =
      index_.fields_of(keys_.slot_of(place), RecordTraits::place_of_hash(place.hash));
  if (!has_added_fields(record, first, work)) return false;
  const Document whole = document_of(record, work);
  return !whole.failure().empty() && (omits_misfits || !whole.is_misfit());
}

bool Unindexed::advance(int64_t& work, const Visit& visit) {
  const auto lists = keys_.due_indexes(0);
  for (; list_ < lists.size(); ++list_, next_ms_ = INT64_MIN) {
    while (const auto due = lists[list_]->first_from(next_ms_, next_key_)) {
      if (due->deadline_ms > now_ms_) break;
      if (work <= 0) return false;
      work -= 16;
      const Record& record = *due->record;
      next_ms_ = due->deadline_ms;
      next_key_.assign(record.key()) += '\0';
      if (list_ > 0 && record.deadline_ms() <= now_ms_) continue;  // the first list has it too
      if (const NumberedDocument* outdated = index_.postings.find(record.key()))
        examine(record, outdated, work, visit);
    }
  }
  if (index_.backlog.empty() && !widens_) return true;
  for (; slot_ < slots; slot_ = keys_.next_used_slot(0, slot_), rank_ = 0) {
    const Keyspace::SlotTable* table =
        widens_ || (*index_.backlog.slots)[slot_] ? keys_.slot_table(0, slot_) : nullptr;
    for (; table != nullptr && rank_ < table->size(); ++rank_, --work) {
      if (work <= 0) return false;
      const Record& record = **table->at(rank_);
      const uint64_t place = table->place_at(rank_);
      if (!index_.is_about(record)) continue;
      if (index_.backlog.has(slot_, place)) {
        examine(record, nullptr, work, visit);
      } else if (widens_ && has_added_fields(record, index_.fields_of(slot_, place), work)) {
        examine(record, index_.postings.find(record.key()), work, visit);
      }
    }
  }
  return true;
}

}  // namespace coterie::state::search
