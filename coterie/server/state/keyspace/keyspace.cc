// See keyspace.h.
#include "coterie/server/state/keyspace/keyspace.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/keyspace/keyspace_pages.h"
#include "coterie/server/state/keyspace/prefix_meter.h"

namespace coterie::state {

namespace {

RecordTraits::Probe probe_of(const KeyPlace& place) { return {place.key}; }
uint64_t place_in_table(const KeyPlace& place) { return RecordTraits::place_of_hash(place.hash); }

bool replaces_deadline(const Record& old, int64_t deadline_ms) {
  return old.deadline_ms() != deadline_ms;
}

}  // namespace

uint64_t RecordTraits::digest(const SharedRecord& shared) {
  const Record& record = *shared;
  Digest digest;
  digest.add(record.key());
  digest.add(record.revision.value);
  digest.add(static_cast<uint64_t>(record.deadline_ms()));
  digest.add(record.value.digest());
  return digest.value();
}

Keyspace::Keyspace() = default;
Keyspace::Keyspace(const Keyspace& other)
    : databases_(other.databases_),
      footprint_(other.footprint_),
      removed_streams_(other.removed_streams_),
      meter_(other.meter_),
      indexes_(other.indexes_),
      dictionary_bytes_(other.dictionary_bytes_),
      rules_(other.rules_),
      changes_(other.changes_),
      omitted_(other.omitted_) {
  for (Database& database : databases_) {
    if (database.directory != nullptr) ++database.directory->references;
  }
}
Keyspace::Keyspace(Keyspace&& other) noexcept
    : databases_(std::move(other.databases_)),
      footprint_(std::exchange(other.footprint_, {})),
      removed_streams_(std::move(other.removed_streams_)),
      meter_(std::move(other.meter_)),
      indexes_(std::move(other.indexes_)),
      dictionary_bytes_(std::exchange(other.dictionary_bytes_, 0)),
      rules_(std::move(other.rules_)),
      changes_(std::move(other.changes_)),
      omitted_(other.omitted_) {
  for (Database& database : other.databases_) database = Database{};
}
Keyspace& Keyspace::operator=(const Keyspace& other) {
  Keyspace copy(other);
  return *this = std::move(copy);
}
Keyspace& Keyspace::operator=(Keyspace&& other) noexcept {
  std::swap(databases_, other.databases_);
  std::swap(footprint_, other.footprint_);
  std::swap(removed_streams_, other.removed_streams_);
  std::swap(meter_, other.meter_);
  std::swap(indexes_, other.indexes_);
  std::swap(dictionary_bytes_, other.dictionary_bytes_);
  std::swap(rules_, other.rules_);
  std::swap(changes_, other.changes_);
  std::swap(omitted_, other.omitted_);
  return *this;
}
Keyspace::~Keyspace() {
  for (Database& database : databases_) release(database.directory);
}

void Keyspace::release(Directory* directory) {
  if (directory == nullptr || --directory->references > 0) return;
  for (Page* page : directory->entries) {
    if (page == nullptr || --page->references > 0) continue;
    reclaim_in_steps(page, Page::free_next_table);
  }
  delete directory;
}

auto Keyspace::table_of(uint8_t db, uint16_t slot) const -> const SlotTable* {
  const Directory* directory = databases_[db].directory;
  if (directory == nullptr) return nullptr;
  const Page* page = directory->entries[slot / page_slots];
  if (page == nullptr) return nullptr;
  const SlotTable& table = page->tables[slot % page_slots];
  return table.empty() ? nullptr : &table;
}

bool Keyspace::page_empty(uint8_t db, uint16_t slot) const {
  note_use_of_all(db);
  const Directory* directory = databases_[db].directory;
  const Page* page = directory == nullptr ? nullptr : directory->entries[slot / page_slots];
  return page == nullptr || page->records == 0;
}

auto Keyspace::page_for_write(uint8_t db, uint16_t slot) -> Page& {
  Directory*& directory = databases_[db].directory;
  if (directory == nullptr) {
    directory = new Directory;
  } else if (directory->references > 1) {
    auto* copy = new Directory(*directory);
    for (Page* page : copy->entries) {
      if (page != nullptr) ++page->references;
    }
    --directory->references;
    copy->references = 1;
    directory = copy;
  }
  Page*& page = directory->entries[slot / page_slots];
  if (page == nullptr) {
    page = new Page;
  } else if (page->references > 1) {
    auto* copy = new Page(*page);
    --page->references;
    copy->references = 1;
    page = copy;
  }
  page->digest_known = false;
  return *page;
}

const Record* Keyspace::find_stored(uint8_t db, const KeyPlace& place) const {
  const SlotTable* table = table_of(db, slot_of(place));
  if (table == nullptr) return note_miss(db, place);
  const SharedRecord* record = table->find(probe_of(place), place_in_table(place));
  return record == nullptr ? note_miss(db, place) : record->get();
}

SharedRecord* Keyspace::find_stored_for_write(uint8_t db, const KeyPlace& place) {
  const uint16_t slot = slot_of(place);
  if (table_of(db, slot) == nullptr) return note_miss(db, place);
  SlotTable& table = page_for_write(db, slot).tables[slot % page_slots];
  SharedRecord* record = table.find_for_write(probe_of(place), place_in_table(place));
  if (record == nullptr) return note_miss(db, place);
  note_change(place, record->get());
  if (watcher_ != nullptr) [[unlikely]]
    watcher_->changing(place, record->get());
  return record;
}

const Record* Keyspace::find(uint8_t db, const KeyPlace& place, int64_t now_ms) const {
  const Record* record = find_stored(db, place);
  return record == nullptr || record->expired(now_ms) ? nullptr : record;
}

Revision Keyspace::revision(uint8_t db, const KeyPlace& place, int64_t now_ms) const {
  const Record* record = find(db, place, now_ms);
  return record == nullptr ? Revision{} : record->revision;
}

void Keyspace::prefetch(uint8_t db, std::span<const std::string_view> keys) const {
  constexpr uint64_t records_least = 16'384;  // fewer stay in the cache
  if (keys.size() < 2 || records(db) < records_least) return;
  std::array<SlotTable::Prefetcher, prefetch_keys_max> all;
  size_t count = 0;
  for (const std::string_view key : keys.first(std::min(keys.size(), all.size()))) {
    const KeyPlace place(key);
    if (const SlotTable* table = table_of(db, slot_of(place)))
      all[count++] = {*table, place_in_table(place)};
  }
  const std::span group(all.data(), count);
  for (bool more = true; std::exchange(more, false);) {
    for (auto& prefetcher : group) more |= prefetcher.step();
  }
  for (const auto& prefetcher : group) {
    if (const SharedRecord* record = prefetcher.element()) record->prefetch();
  }
}

template <class Content>
int64_t Keyspace::put_content(uint8_t db, const KeyPlace& place, Content&& content,
                              Revision revision, int64_t deadline_ms, const Record** stored) {
  const uint16_t slot = slot_of(place);
  Page& page = page_for_write(db, slot);
  SlotTable& table = page.tables[slot % page_slots];
  const auto [shared, is_new] = table.find_or_insert(probe_of(place), place_in_table(place));
  if (watcher_ != nullptr) [[unlikely]]
    watcher_->changing(place, shared->get());
  note_change(place, shared->get());
  int64_t end_before = INT64_MIN, deadline_before = no_deadline;
  Footprint bytes_before;
  bool same_size = false;
  const bool was_indexed = !is_new && may_be_indexed(db, **shared);
  if (is_new) {
    note_miss(db, place);
    ++page.records;
    ++databases_[db].records;
  } else {
    const Record& old = **shared;
    if constexpr (std::is_same_v<std::remove_cvref_t<Content>, std::string_view>) {
      same_size = old.value.is(ValueType::string) && !old.value.is_stored() &&
                  old.value.string().size() == content.size() &&
                  (old.deadline_ms() == no_deadline) == (deadline_ms == no_deadline);
    }
    if (!same_size) bytes_before = footprint_of(old);
    if (replaces_deadline(old, deadline_ms)) forget_deadline(db, old);
    forget_fields(db, old);
    end_before = old.end_ms();
    deadline_before = old.deadline_ms();
    if (old.value.is(ValueType::stream)) removed_streams_.push_back({db, Bytes(place.key)});
  }
  const auto address = DeadlineIndex::address_of(shared->get());
  Record& record = shared->assign(place.key, std::forward<Content>(content), deadline_ms);
  record.revision = revision;
  if (deadline_before != deadline_ms) {
    note_deadline(db, record);
  } else if (deadline_ms != no_deadline) {
    follow(db, record, address);
  }
  if (!same_size) resize(db, slot, record.key(), footprint_of(record) - bytes_before);
  note_fields(db, record);
  if (is_new && table.size() == crowded_keys) [[unlikely]]
    set_deadlines_apart(db, slot);
  if (was_indexed || may_be_indexed(db, record)) [[unlikely]]
    update_indexes(record.key(), &record);
  if (stored != nullptr) *stored = &record;
  return end_before;
}

int64_t Keyspace::put(uint8_t db, const KeyPlace& place, Value value, Revision revision,
                      int64_t deadline_ms, const Record** stored) {
  return put_content(db, place, std::move(value), revision, deadline_ms, stored);
}

int64_t Keyspace::put(uint8_t db, const KeyPlace& place, std::string_view string, Revision revision,
                      int64_t deadline_ms, const Record** stored) {
  return put_content(db, place, string, revision, deadline_ms, stored);
}

Record* Keyspace::find_for_write(uint8_t db, const KeyPlace& place, int64_t now_ms) {
  SharedRecord* record = find_stored_for_write(db, place);
  if (record == nullptr || (*record)->expired(now_ms)) return nullptr;
  const auto address = DeadlineIndex::address_of(record->get());
  Record& own = record->for_write();
  follow(db, own, address);
  return &own;
}

void Keyspace::reallocate(uint8_t db, const KeyPlace& place) {
  SharedRecord& record = *find_stored_for_write(db, place);
  const auto address = DeadlineIndex::address_of(record.get());
  follow(db, record.reallocate(), address);
}

void Keyspace::update_size(uint8_t db, const Record& record, Footprint before,
                           const search::Touched& touched) {
  const Footprint growth = footprint_of(record) - before;
  if (!growth.is_zero()) resize(db, slot_of(record.key()), record.key(), growth);
  if (may_be_indexed(db, record)) [[unlikely]]
    update_indexes(record.key(), &record, touched);
}

bool Keyspace::erase(uint8_t db, const KeyPlace& place, int64_t now_ms) {
  const Record* record = find_stored(db, place);
  if (record == nullptr) return false;
  if (watcher_ != nullptr) [[unlikely]]
    watcher_->changing(place, record);
  note_change(place, record);
  if (record->value.is(ValueType::stream)) removed_streams_.push_back({db, Bytes(place.key)});
  const bool live = !record->expired(now_ms);
  const uint16_t slot = slot_of(place);
  Page& page = page_for_write(db, slot);
  resize(db, slot, record->key(), Footprint() - footprint_of(*record));
  forget_deadline(db, *record);
  forget_fields(db, *record);
  if (may_be_indexed(db, *record)) [[unlikely]]
    update_indexes(place.key, nullptr);
  page.tables[slot % page_slots].take(probe_of(place));
  --page.records;
  --databases_[db].records;
  return live;
}

bool Keyspace::set_deadline(uint8_t db, const KeyPlace& place, int64_t deadline_ms,
                            Revision revision, int64_t now_ms) {
  SharedRecord* shared = find_stored_for_write(db, place);
  if (shared == nullptr || (*shared)->expired(now_ms)) return false;
  const Footprint bytes_before = footprint_of(**shared);
  forget_deadline(db, **shared);
  forget_fields(db, **shared);
  Record& record = shared->set_deadline(deadline_ms);
  record.revision = revision;
  note_fields(db, record);
  note_deadline(db, record);
  resize(db, slot_of(place), record.key(), footprint_of(record) - bytes_before);
  return true;
}

void Keyspace::swap(uint8_t db, uint8_t other) {
  for (const uint8_t emptied : {db, other}) {
    note_use_of_all(emptied);
    if (records(emptied) > 0) removed_streams_.push_back({emptied, std::nullopt});
  }
  for (size_t i = 0; i < indexes().size() && (db == 0 || other == 0); ++i) clear_index(i);
  std::swap(databases_[db], databases_[other]);
  changes_ = nullptr;
  if (meter_ != nullptr) meter_for_write().swap(db, other);
}

void Keyspace::flush(uint8_t db) {
  note_use_of_all(db);
  if (watcher_ != nullptr && records(db) > 0) watcher_->flushing(db);
  if (records(db) > 0) removed_streams_.push_back({db, std::nullopt});
  if (records(db) > 0) changes_ = nullptr;
  release(databases_[db].directory);
  footprint_ -= databases_[db].footprint;
  databases_[db] = Database{};
  if (db == 0) release_documents();
  if (meter_ != nullptr) meter_for_write().flush(db);
}

void Keyspace::release_deadlines() {
  release_documents();
  for (Database& database : databases_) {
    database.deadlines = {};
    database.hashes = {};
  }
}

void Keyspace::release_records() {
  release_deadlines();
  for (Database& database : databases_) {
    if (database.directory != nullptr) release(std::exchange(database.directory, new Directory));
  }
}

void Keyspace::release_slot(uint8_t db, uint16_t slot) {
  if (slot_table(db, slot) == nullptr) return;
  for (DeadlineIndex* index : databases_[db].indexes()) *index = {};
  Page& page = page_for_write(db, slot);
  SlotTable& table = page.tables[slot % page_slots];
  page.records -= table.size();
  table.clear();
}

auto Keyspace::exchange_table(uint8_t db, uint16_t slot, SlotTable table, Footprint bytes)
    -> SlotTable {
  changes_ = nullptr;
  Page& page = page_for_write(db, slot);
  SlotTable& own = page.tables[slot % page_slots];
  page.records += table.size() - own.size();
  databases_[db].records += table.size() - own.size();
  const Footprint growth = bytes - page.footprint(slot % page_slots);
  page.grow(slot % page_slots, growth);
  databases_[db].footprint += growth;
  footprint_ += growth;
  return std::exchange(own, std::move(table));
}

Keyspace Keyspace::records_of(uint8_t db) const {
  note_use_of_all(db);
  Keyspace copy;
  copy.rules_ = rules_;
  Database& own = copy.databases_[db];
  own.directory = databases_[db].directory;
  if (own.directory != nullptr) ++own.directory->references;
  own.records = records(db);
  own.footprint = copy.footprint_ = footprint(db);
  return copy;
}

// REQUIRES: the slot's page was taken for writing
void Keyspace::resize(uint8_t db, uint16_t slot, std::string_view key, Footprint growth) {
  if (growth.is_zero()) return;
  databases_[db].directory->entries[slot / page_slots]->grow(slot % page_slots, growth);
  databases_[db].footprint += growth;
  footprint_ += growth;
  if (meter_ != nullptr && growth != Footprint()) [[unlikely]]
    meter_for_write().change(db, slot, key, growth);
}

void Keyspace::forget_deadline(uint8_t db, const Record& record) {
  if (record.deadline_ms() == no_deadline) return;
  databases_[db].deadlines.erase(record.deadline_ms(), record);
}

void Keyspace::note_deadline(uint8_t db, const Record& record) {
  if (record.deadline_ms() == no_deadline) return;
  databases_[db].deadlines.insert(record.deadline_ms(), record);
}

uint64_t Keyspace::remove_expired(int64_t now_ms, uint64_t most, const Removed& on_removed) {
  uint64_t removed = 0;
  for (; removed < most; ++removed) {
    unsigned earliest = databases;
    int64_t deadline_ms = now_ms;
    for (unsigned db = databases; db-- > 0;) {  // of equal deadlines the lowest database goes first
      const auto& deadlines = databases_[db].deadlines;
      if (deadlines.empty() || deadlines.first_ms() > deadline_ms) continue;
      deadline_ms = deadlines.first_ms();
      earliest = db;
    }
    if (earliest == databases) return removed;
    const Bytes key(databases_[earliest].deadlines.first().key());
    erase(static_cast<uint8_t>(earliest), KeyPlace(key.view()), now_ms);
    if (on_removed) on_removed(static_cast<uint8_t>(earliest), key.view());
  }
  return removed;
}

// Calls visit(tree, time) for each tree that the hash belongs in.
template <class Visit>
void Keyspace::ExpiringHashes::each_entry(const Record& record, Visit&& visit) {
  const auto [first_ms, last_ms] = record.value.field_deadlines();
  visit(first_ms == last_ms ? by_only_time : by_first_field, first_ms);
  if (last_ms == no_deadline) return;
  if (first_ms != last_ms) visit(by_last_field, last_ms);
  if (record.deadline_ms() != no_deadline)
    visit(by_last_field_and_key, std::max(last_ms, record.deadline_ms()));
}

void Keyspace::ExpiringHashes::insert(const Record& record) {
  each_entry(record, [&](auto& tree, int64_t ms) { tree.insert(ms, record); });
}

void Keyspace::ExpiringHashes::erase(const Record& record) {
  each_entry(record, [&](auto& tree, int64_t ms) { tree.erase(ms, record); });
}

void Keyspace::follow_in_indexes(uint8_t db, const Record& record, DeadlineIndex::Address before) {
  Database& own = databases_[db];
  const auto follow_in = [&](DeadlineIndex& index, int64_t ms) {
    index.follow(ms, record, before);
  };
  if (record.deadline_ms() != no_deadline) follow_in(own.deadlines, record.deadline_ms());
  if (record.has_field_deadlines()) own.hashes.each_entry(record, follow_in);
}

void Keyspace::set_deadlines_apart(uint8_t db, uint16_t slot) {
  Database& own = databases_[db];
  if (own.deadlines.is_apart(slot)) return;
  for (DeadlineIndex* index : own.indexes()) index->set_apart(slot, rules_);
  table_of(db, slot)->visit(0, [&](const SharedRecord& shared) {
    const Record& record = *shared;
    const auto move = [&](DeadlineIndex& index, int64_t ms) { index.move_apart(ms, record); };
    if (record.deadline_ms() != no_deadline) move(own.deadlines, record.deadline_ms());
    if (record.has_field_deadlines()) own.hashes.each_entry(record, move);
    return true;
  });
}

const DeadlineIndex& Keyspace::ExpiringHashes::next_due() const {
  if (by_only_time.empty()) return by_first_field;
  if (by_first_field.empty()) return by_only_time;
  const auto first_of = [](const DeadlineIndex& index) {
    return std::pair(index.first_ms(), index.first().key());
  };
  return first_of(by_only_time) < first_of(by_first_field) ? by_only_time : by_first_field;
}

uint64_t Keyspace::ExpiringHashes::emptied(int64_t now_ms) const {
  return by_only_time.passed(now_ms) + by_last_field.passed(now_ms) -
         by_last_field_and_key.passed(now_ms);
}

auto Keyspace::remove_due(uint8_t db, std::string_view key, int64_t now_ms, uint64_t& most,
                          Revision& revision) -> Loss {
  const KeyPlace place(key);
  Record* record = find_for_write(db, place, INT64_MIN);
  COTERIE_ASSERT(record != nullptr);
  if (record->expired(now_ms)) {
    const Loss loss = record->deadline_ms() <= now_ms ? Loss::expired_key : Loss::all_fields;
    erase(db, place, now_ms);
    --most;
    return loss;
  }
  const Footprint bytes_before = footprint_of(*record);
  forget_fields(db, *record);
  most -= record->value.hash().remove_expired(now_ms, most);
  record->revision = revision = revision.next();
  note_fields(db, *record);
  update_size(db, *record, bytes_before);
  return Loss::some_fields;
}

void Keyspace::remove_expired_fields(int64_t now_ms, uint64_t most, Revision& revision,
                                     const Lost& on_loss, const Removed& before_loss) {
  for (uint8_t db = 0; db < databases; ++db) {
    while (most > 0 && databases_[db].records > 0) {
      const DeadlineIndex& due = databases_[db].hashes.next_due();
      if (due.empty() || due.first_ms() > now_ms) break;
      const Bytes key(due.first().key());
      if (before_loss) before_loss(db, key.view());
      const Loss loss = remove_due(db, key.view(), now_ms, most, revision);
      if (on_loss) on_loss(db, key.view(), loss);
    }
  }
}

int64_t Keyspace::next_deadline_ms() const {
  int64_t next = no_deadline;
  for (const Database& database : databases_) {
    if (database.records == 0) continue;
    if (!database.deadlines.empty()) next = std::min(next, database.deadlines.first_ms());
    const auto& hashes = database.hashes.next_due();
    if (!hashes.empty()) next = std::min(next, hashes.first_ms());
  }
  return next;
}

uint64_t Keyspace::size(uint8_t db, int64_t now_ms) const {
  note_use_of_all(db);
  const Database& database = databases_[db];
  if (now_ms == INT64_MAX) return 0;
  return database.records - database.deadlines.passed(now_ms) - database.hashes.emptied(now_ms);
}

uint64_t Keyspace::expiring(uint8_t db, int64_t now_ms) const {
  note_use_of_all(db);
  const Database& database = databases_[db];
  if (now_ms == INT64_MAX) return 0;
  return database.deadlines.size() - database.deadlines.passed(now_ms);
}

uint64_t Keyspace::records() const {
  uint64_t sum = 0;
  for (const Database& database : databases_) sum += database.records;
  return sum;
}

uint64_t Keyspace::slot_size(uint8_t db, uint16_t slot) const {
  const SlotTable* table = slot_table(db, slot);
  return table == nullptr ? 0 : table->size();
}

Footprint Keyspace::footprint(uint8_t db, uint16_t slot) const {
  if (page_empty(db, slot)) return {};
  return databases_[db].directory->entries[slot / page_slots]->footprint(slot % page_slots);
}

uint16_t Keyspace::next_used_slot(uint8_t db, uint16_t slot) const {
  for (unsigned from = slot + 1u; from < slots; from += page_slots - from % page_slots) {
    if (page_empty(db, static_cast<uint16_t>(from))) continue;
    const SlotTable* tables = databases_[db].directory->entries[from / page_slots]->tables;
    const SlotTable* first = tables + from % page_slots;
    const SlotTable* end = tables + page_slots;
    const SlotTable* used =
        std::find_if(first, end, [](const SlotTable& table) { return !table.empty(); });
    if (used != end) return static_cast<uint16_t>(from + (used - first));
  }
  return slots;
}

const Record* Keyspace::at_rank(uint8_t db, uint64_t rank) const {
  if (rank >= records(db)) return nullptr;
  const auto [slot, rank_in_slot] = slot_of_rank(db, rank);
  return slot_table(db, slot)->at(rank_in_slot)->get();
}

std::pair<uint16_t, uint64_t> Keyspace::slot_of_rank(uint8_t db, uint64_t rank) const {
  COTERIE_ASSERT(rank < records(db));
  note_use_of_all(db);
  const Page* const* entries = databases_[db].directory->entries;
  unsigned page = 0, table = 0;
  for (; entries[page] == nullptr || rank >= entries[page]->records; ++page)
    rank -= entries[page] == nullptr ? 0 : entries[page]->records;
  for (; rank >= entries[page]->tables[table].size(); ++table)
    rank -= entries[page]->tables[table].size();
  return {static_cast<uint16_t>(page * page_slots + table), rank};
}

Footprint Keyspace::footprint_of(const Record& record) {
  constexpr Footprint of_any_key{64, 13}, of_deadline{32, 18};
  Footprint sum = of_any_key + record.footprint();
  const bool has_deadline = record.deadline_ms() != no_deadline;
  if (has_deadline) sum += of_deadline;
  if (!record.has_field_deadlines()) return sum;
  sum.heap += of_deadline.heap;
  const auto [first_ms, last_ms] = record.value.field_deadlines();
  if (last_ms == no_deadline) return sum;
  if (last_ms != first_ms) sum.heap += of_deadline.heap;
  if (has_deadline) sum.heap += of_deadline.heap;
  return sum;
}

}  // namespace coterie::state
