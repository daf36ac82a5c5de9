// How a Keyspace (keyspace.h) keeps its search indexes in step. The memory of a document counts for its key,
// and so for the key's slot and quotas.
#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/keyspace/keyspace_pages.h"
#include "coterie/server/state/keyspace/write_watcher.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state {

namespace {

constexpr uint64_t bytes_of_passed_key = 64;

// With the dictionary, which the estimate of the first edition lacks.
int64_t bytes_of_index(const search::Index& index) {
  return static_cast<int64_t>(index.postings.totals().bytes + index.postings.dictionary().bytes());
}

// Calls visit(slot, place, record) for the keys of the next step, until it returns false. Returns what is left of
// the backlog that is due. The keys stay as they are.
template <class Visit>
search::Backlog walk_backlog(const Keyspace& keys, const search::Index& index,
                             const search::BuildRules& rules, const Visit& visit) {
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): `visit` may change the index
  const search::Backlog backlog = index.due_backlog();
  search::Backlog::Slots left = *backlog.slots;
  uint64_t place = backlog.next_place, done = 0;
  for (uint16_t slot = backlog.begun_slot, turns = 0; turns < slots;
       ++turns, ++slot %= slots, place = 0) {
    const Keyspace::SlotTable* table = left[slot] ? keys.slot_table(0, slot) : nullptr;
    for (uint64_t rank = table != nullptr ? table->rank_of_place(place) : 0;
         table != nullptr && rank < table->size(); ++rank) {
      const uint64_t before = std::exchange(place, table->place_at(rank));
      if (place != before && done >= rules.bytes_a_step)
        return {std::make_shared<const search::Backlog::Slots>(left), slot, place};
      const Record& record = **table->at(rank);
      done += index.is_about(record) ? Keyspace::record_bytes(record) : bytes_of_passed_key;
      if (index.is_about(record) && !visit(slot, place, record))
        return {std::make_shared<const search::Backlog::Slots>(left), slot, place};
    }
    left.reset(slot);
  }
  return {};
}

}  // namespace

std::span<const std::shared_ptr<search::Index>> Keyspace::indexes() const {
  return indexes_ != nullptr ? std::span(*indexes_) : std::span<std::shared_ptr<search::Index>>();
}

std::shared_ptr<const search::Index> Keyspace::find_index(std::string_view name) const {
  for (const auto& index : indexes()) {
    if (index->is_named(name)) return index;
  }
  return nullptr;
}

std::shared_ptr<const search::Index> Keyspace::index_with(
    const search::SharedSchema& schema) const {
  auto index = find_index(schema->name());
  if (index != nullptr && (index->schema == schema || index->schema->words == schema->words))
    return index;
  return std::make_shared<const search::Index>(search::Index{schema});
}

search::Index& Keyspace::index_for_write(size_t number) {
  if (indexes_.use_count() > 1) indexes_ = std::make_shared<Indexes>(*indexes_);
  auto& index = (*indexes_)[number];
  if (index.use_count() > 1) index = std::make_shared<search::Index>(*index);
  return *index;
}

void Keyspace::set_indexes(std::vector<search::Index> wanted, const search::BuildRules& rules) {
  Indexes next;
  std::map<std::string_view, search::Index*> by_name;
  for (search::Index& index : wanted) {
    if (rules.is_compact) index.build = search::Index::Build::first;
    next.push_back(std::make_shared<search::Index>(std::move(index)));
    by_name[next.back()->schema->name()] = next.back().get();
  }
  for (size_t i = 0; i < indexes().size(); ++i) {
    const search::Index& old = *indexes()[i];
    search::Index* now = by_name[old.schema->name()];
    if (now == nullptr || (now->schema->words != old.schema->words &&
                           !(rules.is_compact && now->schema->only_adds_fields_to(*old.schema)))) {
      clear_index(i);
      continue;
    }
    *now = {now->schema, now->aliases, old.backlog, old.widening, old.build, old.postings};
    if (old.widening.added == 0) now->widen_from(old.schema->fields.size());
  }
  indexes_ = next.empty() ? nullptr : std::make_shared<Indexes>(std::move(next));
  changes_ = nullptr;  // snapshots hold the documents of stored values
}

std::vector<search::Index> Keyspace::empty_indexes() const {
  std::vector<search::Index> all;
  for (const auto& index : indexes()) all.push_back({index->schema, index->aliases});
  return all;
}

void Keyspace::clear_index(size_t number) {
  search::Index& index = index_for_write(number);
  index.backlog = search::Backlog::of_everything();
  index.widening = {};
  index.pause = {};
  dictionary_bytes_ -= index.postings.shared_bytes(*index.schema);
  std::exchange(index.postings, {})
      .documents()
      .visit(0, [&](const search::NumberedDocument& document) {
        const uint16_t slot = slot_of(document.key());
        page_for_write(0, slot);
        resize(0, slot, document.key(), Footprint() - Footprint{.heap = document.bytes});
        return true;
      });
}

void Keyspace::defer_index(size_t number) {
  clear_index(number);
  changes_ = nullptr;  // snapshots hold the documents of stored values
}

void Keyspace::give_up_index(size_t number) {
  defer_index(number);
  index_for_write(number).build = search::Index::Build::failed;
}

size_t Keyspace::indexes_covering(std::string_view key) const {
  size_t count = 0;
  for (const auto& index : indexes()) count += index->schema->has_prefix_of(key) ? 1u : 0u;
  return count;
}

void Keyspace::release_documents() {
  dictionary_bytes_ = 0;
  for (size_t i = 0; i < indexes().size(); ++i) index_for_write(i).postings = {};
}

uint64_t Keyspace::set_document(size_t number, uint16_t slot, std::string_view key,
                                const search::Document* document) {
  search::Index& index = index_for_write(number);
  const uint64_t before = index.postings.totals().bytes;
  dictionary_bytes_ -= index.postings.shared_bytes(*index.schema);
  const uint64_t steps = index.postings.set(*index.schema, key, document);
  dictionary_bytes_ += index.postings.shared_bytes(*index.schema);
  if (index.postings.totals().bytes == before) return steps;
  page_for_write(0, slot);
  resize(0, slot, key, {.heap = index.postings.totals().bytes - before});
  return steps;
}

bool Keyspace::set_document(size_t number, uint16_t slot, const search::Document& document,
                            search::IndexAccount& account) {
  const search::Index& index = index_for_write(number);
  if (uint64_t bytes = 0;
      !index.postings.has_room_for(*index.schema, document, account.left(), bytes))
    return account.grown += static_cast<int64_t>(bytes), false;
  account.grown -= bytes_of_index(index);
  account.steps += set_document(number, slot, document.key(), &document);
  account.grown += bytes_of_index(index);
  return true;
}

void Keyspace::remove_documents(size_t number, std::span<const uint16_t> of_slots) {
  search::Index& index = index_for_write(number);
  std::vector<std::string_view> keys;
  for (const uint16_t slot : of_slots) {
    if (slot_table(0, slot) == nullptr) continue;
    page_for_write(0, slot);
    visit_slot(0, slot, 0, [&](const Record& record) {
      if (const search::NumberedDocument* document = index.postings.find(record.key())) {
        resize(0, slot, record.key(), Footprint() - Footprint{.heap = document->bytes});
        keys.push_back(record.key());
      }
      return true;
    });
  }
  dictionary_bytes_ -= index.postings.shared_bytes(*index.schema);
  index.postings.remove(*index.schema, keys);
  dictionary_bytes_ += index.postings.shared_bytes(*index.schema);
}

// `record`: nullptr if the index is not about it.
void Keyspace::update_index(size_t number, uint16_t slot, std::string_view key,
                            const Record* record) {
  search::IndexAccount unlimited{.defers = true};
  search::IndexAccount& account = account_ != nullptr ? *account_ : unlimited;
  const search::Index& index = index_for_write(number);
  const int64_t before = bytes_of_index(index), grown_before = account.grown;
  if (record == nullptr) {
    account.steps += set_document(number, slot, key, nullptr);
    account.grown += bytes_of_index(index) - before;
    return;
  }
  WriteWatch::tell_of_indexing(*record);
  const auto document =
      search::Document::of(*index.schema, key, record->value, INT64_MIN,
                           index.fields_of(slot, RecordTraits::place({key})), &account.steps);
  // A key that is a misfit already may change, so that it can be made smaller piece by piece.
  if (document.is_misfit() && !account.defers && index.postings.misfits().find(key) == nullptr) {
    account.misfit = search::misfit_error(*index.schema, document.failure());
    account.is_overdrawn = true;
    return;
  }
  if (set_document(number, slot, document, account) &&
      account.grown <= std::max(grown_before, static_cast<int64_t>(account.room)))
    return;
  account.is_overdrawn = !account.defers;
  if (!account.defers) return;
  remove_documents(number, {&slot, 1});
  add_to_backlog(number, std::bitset<slots>().set(slot));
  changes_ = nullptr;  // snapshots hold the documents of stored values
  account.grown = grown_before + bytes_of_index(index) - before;
}

void Keyspace::update_indexes(std::string_view key, const Record* record,
                              const search::Touched& touched) {
  for (size_t i = 0; i < indexes_->size() && (account_ == nullptr || !account_->is_overdrawn);
       ++i) {
    const search::Index& index = *(*indexes_)[i];
    if (!index.schema->has_prefix_of(key)) continue;
    const uint16_t slot = slot_of(key);
    const bool is_about = record != nullptr && index.is_about(*record);
    if (!index.backlog.has(slot, RecordTraits::place({key})) &&
        (!is_about || index.may_be_changed_by(touched)))
      update_index(i, slot, key, is_about ? record : nullptr);
  }
}

bool Keyspace::put_with_documents(
    const KeyPlace& place, Value value, Revision revision, int64_t deadline_ms,
    const std::vector<search::Document>* documents,
    const std::function<const search::NumberedDocument*(size_t)>& saved, const Record** stored) {
  auto aside = std::exchange(indexes_, nullptr);
  put(0, place, std::move(value), revision, deadline_ms, stored);
  indexes_ = std::move(aside);
  const uint16_t slot = slot_of(place);
  const uint64_t in_slot = RecordTraits::place_of_hash(place.hash);
  size_t used = 0;
  for (size_t i = 0; i < indexes().size(); ++i) {
    const search::Index& index = *indexes()[i];
    if (!index.is_about(**stored) || index.backlog.has(slot, in_slot)) continue;
    const size_t fields = index.fields_of(slot, in_slot);
    if (documents != nullptr && used++ == documents->size()) return false;
    if (const search::NumberedDocument* known = saved(i)) {
      resize(0, slot, place.key, {.heap = known->bytes});
      continue;
    }
    const auto document =
        documents != nullptr
            ? (*documents)[used - 1]
            : search::Document::of(*index.schema, place.key, (*stored)->value, INT64_MIN, fields);
    if (!document.fits(fields) || document.key() != place.key) return false;
    set_document(i, slot, place.key, &document);
  }
  return documents == nullptr || used == documents->size();
}

void Keyspace::adopt_postings(size_t number, search::Postings postings) {
  search::Index& index = index_for_write(number);
  dictionary_bytes_ +=
      postings.shared_bytes(*index.schema) - index.postings.shared_bytes(*index.schema);
  index.postings = std::move(postings);
}

Footprint Keyspace::footprint_in_indexes(uint8_t db, const Record& record) const {
  Footprint sum;
  for (const auto& index : indexes()) {
    const auto* document =
        db == 0 && index->is_about(record) ? index->postings.find(record.key()) : nullptr;
    if (document != nullptr) sum.heap += document->bytes;
  }
  return sum;
}

void Keyspace::add_to_backlog(size_t number, const std::bitset<slots>& arrived) {
  search::Backlog& backlog = index_for_write(number).backlog;
  backlog.slots = std::make_shared<const search::Backlog::Slots>(
      backlog.empty() ? arrived : arrived | *backlog.slots);
  if (arrived[backlog.begun_slot]) backlog.next_place = 0;
}

size_t Keyspace::first_with_backlog(const search::BuildRules& rules) const {
  const auto all = indexes();
  const auto may_go_on = [&](const search::Index& index) {
    return index.pause.room <= rules.room || index.build == search::Index::Build::first ||
           slot_bytes(0, index.due_backlog().begun_slot) < index.pause.slot_bytes;
  };
  size_t number = 0;
  while (number < all.size() && !(all[number]->has_work(rules) && may_go_on(*all[number])))
    ++number;
  return number;
}

void Keyspace::visit_next_to_index(const search::BuildRules& rules,
                                   const std::function<void(const Record&)>& visit) const {
  walk_backlog(*this, *indexes()[first_with_backlog(rules)], rules,
               [&](uint16_t, uint64_t, const Record& record) { return visit(record), true; });
}

size_t Keyspace::index_some(const search::BuildRules& rules) {
  const size_t number = first_with_backlog(rules);
  search::Index& index = index_for_write(number);
  const bool widens = index.backlog.empty();
  search::IndexAccount account{rules.room};
  index.pause = {};
  const auto document_of = [&](const Record& record, size_t fields) {
    WriteWatch::tell_of_indexing(record);
    return search::Document::of(*index.schema, record.key(), record.value, INT64_MIN, fields);
  };
  std::vector<const Record*> of_place;  // a backlog has all of them, or none
  std::pair<uint16_t, uint64_t> last;
  // A page that this copies stays alive in the keyspace that shares it.
  const search::Backlog left =
      walk_backlog(*this, index, rules, [&](uint16_t slot, uint64_t place, const Record& record) {
        if (std::exchange(last, std::pair(slot, place)) != std::pair(slot, place)) of_place.clear();
        note_change(KeyPlace(record.key()), &record);
        const size_t fields = widens ? index.widening.added : index.fields_of(slot, place);
        if (set_document(number, slot, document_of(record, fields), account))
          return of_place.push_back(&record), true;
        for (const Record* other : of_place) {
          const auto earlier = document_of(*other, index.widening.settled);
          set_document(number, slot, other->key(), widens ? &earlier : nullptr);
        }
        index.pause = {static_cast<uint64_t>(account.grown + account.grown / 4),
                       slot_bytes(0, slot)};
        return false;
      });
  (widens ? index.widening.backlog : index.backlog) = left;
  if (left.empty()) index.build = search::Index::Build::complete;
  if (left.empty() && widens) index.widen_from(index.widening.added);
  return number;
}

void Keyspace::add_indexes_to(Digest& digest) const {
  for (const auto& index : indexes()) {
    for (const std::string& word : index->schema->words) digest.add(word);
    for (const std::string& alias : index->aliases) digest.add(alias);
    digest.add(index->postings.totals().documents);
    digest.add(index->postings.totals().bytes);
  }
}

bool Keyspace::defragment_indexes(Mover& mover) {
  return mover.each(indexes().size(),
                    [&](uint64_t i) { return index_for_write(i).postings.defragment(mover); });
}

}  // namespace coterie::state
