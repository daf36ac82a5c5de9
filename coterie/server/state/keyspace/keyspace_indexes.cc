// How a Keyspace (keyspace.h) keeps its search indexes in step. The memory of a document counts for its key,
// and so for the key's slot and quotas.
#include <algorithm>
#include <utility>

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/keyspace/keyspace_pages.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state {

namespace {

// How far a step gets is format, because the estimate of memory follows it.
constexpr uint64_t indexed_bytes_a_step = 256u << 10, bytes_of_passed_key = 64;

// Calls visit(slot, record) for the keys of the next step, and returns what is left. The keys stay as they are.
template <class Visit>
search::Backlog walk_backlog(const Keyspace& keys, const search::Index& index, const Visit& visit) {
  search::Backlog::Slots left = *index.backlog.slots;
  uint64_t place = index.backlog.next_place, work = 0;
  for (uint16_t slot = index.backlog.begun_slot, turns = 0; turns < slots;
       ++turns, ++slot %= slots, place = 0) {
    const Keyspace::SlotTable* table = left[slot] ? keys.slot_table(0, slot) : nullptr;
    for (uint64_t rank = table != nullptr ? table->rank_of_place(place) : 0;
         table != nullptr && rank < table->size(); ++rank) {
      const uint64_t before = std::exchange(place, table->place_at(rank));
      if (place != before && work >= indexed_bytes_a_step)
        return {std::make_shared<const search::Backlog::Slots>(left), slot, place};
      const Record& record = **table->at(rank);
      work += index.is_about(record) ? Keyspace::record_bytes(record) : bytes_of_passed_key;
      if (index.is_about(record)) visit(slot, record);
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

void Keyspace::set_indexes(std::vector<search::Index> wanted) {
  Indexes next;
  for (search::Index& index : wanted)
    next.push_back(std::make_shared<search::Index>(std::move(index)));
  for (size_t i = 0; i < indexes().size(); ++i) {
    const search::Index& old = *indexes()[i];
    const auto same = std::ranges::find_if(
        next, [&](const auto& one) { return one->schema->words == old.schema->words; });
    if (same == next.end()) {
      clear_index(i);
    } else {
      (*same)->backlog = old.backlog;
      (*same)->postings = old.postings;
    }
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
  std::exchange(index.postings, {})
      .documents()
      .visit(0, [&](const search::NumberedDocument& document) {
        const uint16_t slot = slot_of(document.key());
        page_for_write(0, slot);
        resize(0, slot, document.key(), Footprint() - Footprint{.heap = document.bytes});
        return true;
      });
}

void Keyspace::release_documents() {
  for (size_t i = 0; i < indexes().size(); ++i) index_for_write(i).postings = {};
}

void Keyspace::set_document(size_t number, uint16_t slot, std::string_view key,
                            const search::Document* document) {
  search::Index& index = index_for_write(number);
  const uint64_t before = index.postings.totals().bytes;
  index.postings.set(*index.schema, key, document);
  if (index.postings.totals().bytes == before) return;
  page_for_write(0, slot);
  resize(0, slot, key, {.heap = index.postings.totals().bytes - before});
}

void Keyspace::update_indexes(std::string_view key, const Record* record) {
  for (size_t i = 0; i < indexes_->size(); ++i) {
    const search::Index& index = *(*indexes_)[i];
    if (!index.schema->has_prefix_of(key)) continue;
    const uint16_t slot = slot_of(key);
    if (!index.backlog.empty() && index.backlog.has(slot, RecordTraits::place({key}))) continue;
    if (record == nullptr || !index.is_about(*record)) {
      set_document(i, slot, key, nullptr);
    } else {
      const auto document = search::Document::of(*index.schema, key, record->value, INT64_MIN);
      set_document(i, slot, key, &document);
    }
  }
}

bool Keyspace::put_with_documents(const KeyPlace& place, Value value, Revision revision,
                                  int64_t deadline_ms, std::span<const search::Document> documents,
                                  const Record** stored) {
  auto aside = std::exchange(indexes_, nullptr);
  put(0, place, std::move(value), revision, deadline_ms, stored);
  indexes_ = std::move(aside);
  for (size_t i = 0; i < indexes().size(); ++i) {
    const search::Index& index = *indexes()[i];
    if (!index.is_about(**stored) ||
        index.backlog.has(slot_of(place), RecordTraits::place_of_hash(place.hash)))
      continue;
    if (documents.empty() || !documents[0].fits(*index.schema) || documents[0].key() != place.key)
      return false;
    set_document(i, slot_of(place), place.key, documents.data());
    documents = documents.subspan(1);
  }
  return documents.empty();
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

void Keyspace::add_to_backlogs(const std::bitset<slots>& arrived) {
  if (arrived.none()) return;
  for (size_t i = 0; i < indexes().size(); ++i) {
    search::Backlog& backlog = index_for_write(i).backlog;
    backlog.slots = std::make_shared<const search::Backlog::Slots>(
        backlog.empty() ? arrived : arrived | *backlog.slots);
    if (arrived[backlog.begun_slot]) backlog.next_place = 0;
  }
}

size_t Keyspace::first_with_backlog() const {
  size_t number = 0;
  while (number < indexes().size() && indexes()[number]->backlog.empty()) ++number;
  return number;
}

void Keyspace::visit_next_to_index(const std::function<void(const Record&)>& visit) const {
  walk_backlog(*this, *indexes()[first_with_backlog()],
               [&](uint16_t, const Record& record) { visit(record); });
}

void Keyspace::index_some() {
  const size_t number = first_with_backlog();
  search::Index& index = index_for_write(number);
  // A page that this copies stays alive in the keyspace that shares it.
  index.backlog = walk_backlog(*this, index, [&](uint16_t slot, const Record& record) {
    const auto document =
        search::Document::of(*index.schema, record.key(), record.value, INT64_MIN);
    note_change(KeyPlace(record.key()), &record);
    set_document(number, slot, record.key(), &document);
  });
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
