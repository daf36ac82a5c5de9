// The keyspace: for each of 16 databases an array of 16384 hash slots, each a table of records
// ordered by the hash of the key, then the key. A copy shares everything; a write copies what it
// touches: the page of slot references, and the path to the record inside the slot's table
// (cow_tree.h), so that even a slot with a million keys (hash tags) costs only a path.
//
// Expired means deadline_ms <= now_ms. Expired records are not found; they are removed a few at
// each applied entry, in order of their deadlines. Nobody can tell whether an expired record is
// still there: it counts as absent everywhere, its revision as 0, and its removal is no change: it
// takes no revision. A hash is also expired when all its fields are (values/hash.h).
//
// The indexes of deadlines point only to records that the tables of the same keyspace hold. That keeps
// their pointers valid in every copy (docs/decisions/0079-governor.md).
//
// Order of keys: slot, hash, key. It is the same on every node and is not disturbed by changes of
// other keys, so a SCAN cursor is a place in it (scan_cursor.h).
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/keyspace/changed_keys.h"
#include "coterie/server/state/keyspace/deadline_index.h"
#include "coterie/server/state/keyspace/omitted_records.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/search/index_rules.h"
#include "coterie/server/state/values/deadlines.h"
#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

namespace search {
struct Document;
struct NumberedDocument;
class Postings;
struct Index;
struct Schema;
}  // namespace search

class PrefixMeter;  // prefix_meter.h
struct Rehash;      // rehash.h

// A table has 12 bytes for each key: the upper half of its hash, and the reference to its record.
struct RecordTraits {
  using Element = SharedRecord;
  static constexpr bool ordered = true, uniform_places = true;
  // Up to some 7 million keys a slot is one leaf, and a search has no inner node to wait for.
  static constexpr unsigned leaf_max = 510;  // fills a size class
  struct Probe {
    std::string_view key;
    bool operator==(const Probe&) const = default;
    // Asked only of keys of one place, which are rare.
    bool operator<(const Probe& other) const {
      return std::pair(hash_of(key), key) < std::pair(hash_of(other.key), other.key);
    }
  };
  static Probe probe(const SharedRecord& record) { return {record->key()}; }
  static uint64_t place_of_hash(uint64_t hash) { return hash >> 32; }
  static uint64_t place(Probe probe) { return place_of_hash(hash_of(probe.key)); }
  static uint64_t digest(const SharedRecord& record);
};

// Where a key is: computed once for several uses.
struct KeyPlace {
  std::string_view key;
  uint64_t hash = 0;
  uint16_t plain_slot = 0;  // see Keyspace::slot_of()

  KeyPlace() = default;
  explicit KeyPlace(std::string_view k) : key(k), hash(hash_of(k)), plain_slot(key_slot(k)) {}
};

// Is told of each change of a keyspace before it is made, also of those that are undone later.
class KeyspaceWatcher {
 public:
  virtual void changing(const KeyPlace& place, const Record* stored) = 0;  // nullptr: a new key
  virtual void flushing(uint8_t db) = 0;

 protected:
  ~KeyspaceWatcher() = default;
};

class Keyspace {
 public:
  Keyspace();
  Keyspace(const Keyspace&);
  Keyspace& operator=(const Keyspace&);
  Keyspace(Keyspace&&) noexcept;
  Keyspace& operator=(Keyspace&&) noexcept;
  ~Keyspace();

  // The slot of a key under the prefix rules, whether or not the key is there.
  uint16_t slot_of(std::string_view key) const { return slot_under(rules_.get(), key); }
  uint16_t slot_of(const KeyPlace& place) const {
    if (rules_ == nullptr) [[likely]]
      return place.plain_slot;
    return rules_->slot_of(place.key, place.plain_slot);
  }
  const SharedPrefixRules& prefix_rules() const { return rules_; }
  void set_prefix_rules(SharedPrefixRules rules);  // REQUIRES: they give no stored key another slot

  // The record when it is there and not expired. Valid until the next change.
  const Record* find(uint8_t db, const KeyPlace& place, int64_t now_ms) const;
  Revision revision(uint8_t db, const KeyPlace& place, int64_t now_ms) const;  // 0: absent
  // Brings the records of keys that are about to be used into the processor's cache, which takes
  // less time for a group than for one after the other. Keys beyond the limit are passed over.
  static constexpr size_t prefetch_keys_max = 16;
  void prefetch(uint8_t db, std::span<const std::string_view> keys) const;

  // Inserts or overwrites. The deadline is as given: what was there before is forgotten. Returns
  // the end_ms() of what was there, INT64_MIN when nothing was. `stored`, if given, gets the record.
  int64_t put(uint8_t db, const KeyPlace& place, Value value, Revision revision,
              int64_t deadline_ms, const Record** stored = nullptr);
  // The same for a string, which is copied once, and over the old one if that is about as long and
  // not shared.
  int64_t put(uint8_t db, const KeyPlace& place, std::string_view string, Revision revision,
              int64_t deadline_ms, const Record** stored = nullptr);
  // The record for changing its value or revision, not its key or deadline. After the change,
  // update_size() with its footprint_of() of before. nullptr: absent or expired. Valid
  // until the next change.
  Record* find_for_write(uint8_t db, const KeyPlace& place, int64_t now_ms);
  void update_size(uint8_t db, const Record& record, Footprint before,
                   const search::Touched& touched = {});
  // Moves a record into an allocation that fits its value. REQUIRES: it is there
  void reallocate(uint8_t db, const KeyPlace& place);
  // Replaces a value by an equal one that is stored, or is not. The watcher is not told. REQUIRES: it is there
  void change_form(uint8_t db, const KeyPlace& place, Value value);
  // Before and after a change of the value: the deadlines of its fields leave and enter the index.
  void forget_fields(uint8_t db, const Record& record) {
    if (record.has_field_deadlines()) databases_[db].hashes.erase(record);
  }
  void note_fields(uint8_t db, const Record& record) {
    if (record.has_field_deadlines()) databases_[db].hashes.insert(record);
  }
  // False: absent (an expired record is removed all the same, and false is returned).
  bool erase(uint8_t db, const KeyPlace& place, int64_t now_ms);
  bool set_deadline(uint8_t db, const KeyPlace& place, int64_t deadline_ms, Revision revision,
                    int64_t now_ms);
  void swap(uint8_t db, uint8_t other);  // exchanges all keys, in constant time
  void flush(uint8_t db);                // removes all keys
  // For a frozen copy that is read once: lets go of a slot's records, so that their old versions can
  // be freed. Counts stay and deadlines go, so the copy is fit only for reading the other slots.
  void release_slot(uint8_t db, uint16_t slot);
  // Likewise for the indexes of deadlines and of search, and for all slots together with those indexes.
  void release_deadlines();
  void release_records();
  // A copy with the records of one database, and without the indexes of their deadlines.
  Keyspace records_of(uint8_t db) const;
  // For slots that move between groups; neither tells the watcher. They exchange whole tables, and
  // read no key of a slot that has ever had `crowded_keys`, unless prefixes are measured.
  // REQUIRES: the slots that `arrived` has ever used are empty here. It has the same prefix rules, or this
  // keyspace is empty and takes them over
  static constexpr uint64_t crowded_keys = 16'384;
  void take_slots(const Keyspace& arrived);
  void drop_slots(std::span<const uint16_t> dropped);  // their memory is freed later
  // Goes on to the next prefix rules. A key whose new slot is not among `kept` is dropped.
  void rehash(const Rehash& rehash, const std::bitset<slots>& kept);
  void take_keys(const Keyspace& arrived);  // one by one, into slots that may have others
  // The watcher belongs to this object: no copy or assignment passes it on. nullptr: none.
  void watch_by(KeyspaceWatcher* watcher) { watcher_ = watcher; }
  // Removes a record, but goes on counting its memory. `omitted` outlives this keyspace and its copies.
  // REQUIRES: the record is here, and there is neither a search index nor a watcher
  void omit(uint8_t db, const KeyPlace& place, OmittedRecords& omitted);
  // Returns what has changed since the last call, and begins anew unless `since` is 0. Nothing is known
  // after whole slots or databases have come or gone.
  ChangedKeys take_changes(Index since);

  // The streams that were erased or overwritten, in whichever way, since they were last taken:
  // consumers that wait for them must be told. No part of the state: none outlasts an entry.
  struct RemovedStream {
    uint8_t db = 0;
    std::optional<Bytes> key;  // none: all that the database had
  };
  bool has_removed_streams() const { return !removed_streams_.empty(); }
  std::vector<RemovedStream> take_removed_streams() { return std::exchange(removed_streams_, {}); }

  // Removes up to `most` records whose deadline has passed, the earliest first. Returns how many.
  using Removed = std::function<void(uint8_t db, std::string_view key)>;
  uint64_t remove_expired(int64_t now_ms, uint64_t most, const Removed& on_removed = {});
  // Removes up to `most` expired fields of hashes; a hash that has no others goes whole, and counts
  // as one. A hash that stays has changed, and takes the next `revision`. `before_loss` is called
  // while the hash is still as it was.
  enum class Loss : uint8_t { some_fields, all_fields, expired_key };
  using Lost = std::function<void(uint8_t db, std::string_view key, Loss)>;
  void remove_expired_fields(int64_t now_ms, uint64_t most, Revision& revision,
                             const Lost& on_loss = {}, const Removed& before_loss = {});
  // For removing in another order: the indexes of all that falls due, and the removal of what is due of one
  // key, which lowers `most`. REQUIRES: something is, and most > 0
  std::array<const DeadlineIndex*, 3> due_indexes(uint8_t db) const {
    const Database& own = databases_[db];
    return {&own.deadlines, &own.hashes.by_only_time, &own.hashes.by_first_field};
  }
  Loss remove_due(uint8_t db, std::string_view key, int64_t now_ms, uint64_t& most,
                  Revision& revision);
  int64_t next_deadline_ms() const;  // of any record or field, no_deadline: none

  uint64_t size(uint8_t db, int64_t now_ms) const;      // without the expired
  uint64_t expiring(uint8_t db, int64_t now_ms) const;  // of them those that have a deadline
  // Estimates that depend on keys and values alone: of all, of a database, and of one of its slots.
  Footprint footprint() const { return footprint_; }
  Footprint footprint(uint8_t db) const { return databases_[db].footprint; }
  Footprint footprint(uint8_t db, uint16_t slot) const;
  static Footprint footprint_of(const Record& record);  // with its entries in tables and indexes
  uint64_t memory_bytes() const { return footprint_.heap; }  // for a node's own decisions
  // The nominal sizes, which bound what a read can answer.
  static uint64_t record_bytes(const Record& record) { return footprint_of(record).nominal; }
  uint64_t slot_bytes(uint8_t db, uint16_t slot) const { return footprint(db, slot).nominal; }
  // The footprints of the keys with certain prefixes. nullptr: no prefix is measured.
  const PrefixMeter* meter() const { return meter_.get(); }
  void set_meter(std::shared_ptr<PrefixMeter> meter) { meter_ = std::move(meter); }
  // Counts some more of the keys that are older than their prefix. REQUIRES: meter()->counting()
  void count_for_meter();
  const DeadlineIndex& deadlines(uint8_t db) const { return databases_[db].deadlines; }
  uint64_t slot_size(uint8_t db, uint16_t slot) const;  // with the expired not yet removed
  // The first slot behind this one that has a record; `slots`: none.
  uint16_t next_used_slot(uint8_t db, uint16_t slot) const;

  // Calls visit(const Record&) for live records in order, from a cursor (0: the start), until
  // `count` records were looked at and all of the last one's position. Returns the cursor to go on
  // from, 0 at the end. Besides the records it walks over at most 4096 slots, those in empty pages
  // not counted.
  template <class Visit>
  uint64_t scan(uint8_t db, uint64_t cursor, uint64_t count, int64_t now_ms, Visit&& visit,
                const CursorForm& form = cursor_form) const;
  // Calls visit(const Record&) -> bool for all records of a slot, the expired too, from a rank on,
  // until it returns false.
  template <class Visit>
  void visit_slot(uint8_t db, uint16_t slot, uint64_t first, Visit&& visit) const {
    if (const SlotTable* table = slot_table(db, slot))
      table->visit(first, [&](const SharedRecord& record) { return visit(*record); });
  }
  // The same records; a copy of the table is frozen. nullptr: there are none.
  using SlotTable = CowTree<RecordTraits>;
  const SlotTable* slot_table(uint8_t db, uint16_t slot) const {
    note_use_of_all(db);
    return table_of(db, slot);
  }
  // The record of a rank in the order of keys, the expired not yet removed included. nullptr: rank
  // too high.
  const Record* at_rank(uint8_t db, uint64_t rank) const;
  // The slot of that record, and its rank there. REQUIRES: rank < records(db)
  std::pair<uint16_t, uint64_t> slot_of_rank(uint8_t db, uint64_t rank) const;
  uint64_t records(uint8_t db) const {  // the expired not yet removed included
    if (databases_[db].records == 0) note_use_of_all(db);
    return databases_[db].records;
  }
  uint64_t records() const;

  // The search indexes of database 0 (search/index.h), in the order of their creation. A flush empties them.
  std::span<const std::shared_ptr<search::Index>> indexes() const;
  // Also by an alias. Null: there is none.
  std::shared_ptr<const search::Index> find_index(std::string_view name) const;
  // Never null: if none has that definition, it is one whose backlog has all keys.
  std::shared_ptr<const search::Index> index_with(
      const std::shared_ptr<const search::Schema>& schema) const;
  std::vector<search::Index> empty_indexes() const;  // with the same definitions
  // One whose definition is here already keeps its content. REQUIRES: `wanted` have no documents
  void set_indexes(std::vector<search::Index> wanted, const search::BuildRules& rules = {});
  bool has_backlog(const search::BuildRules& rules = {}) const {
    return indexes_ != nullptr && first_with_backlog(rules) < indexes_->size();
  }
  // REQUIRES for both: has_backlog(). The first returns the number of the index.
  size_t index_some(const search::BuildRules& rules = {});
  void visit_next_to_index(const search::BuildRules& rules,
                           const std::function<void(const Record&)>& visit) const;
  void give_up_index(size_t number);  // for lack of memory
  void defer_index(size_t number);    // likewise, but it is filled again as far as there is room
  size_t indexes_covering(std::string_view key) const;
  // Like the watcher, the account belongs to this object. nullptr: none. Returns the earlier one.
  search::IndexAccount* charge_to(search::IndexAccount* account) {
    return std::exchange(account_, account);
  }
  // What the indexes take besides their documents. No footprint includes it.
  uint64_t dictionary_bytes() const { return dictionary_bytes_; }
  // As put() into database 0, for a snapshot. With `documents`, the value is not read. False: these are not its
  // documents. A document that `saved` gives for the number of an index is only counted, until adopt_postings().
  bool put_with_documents(const KeyPlace& place, Value value, Revision revision,
                          int64_t deadline_ms, const std::vector<search::Document>* documents,
                          const std::function<const search::NumberedDocument*(size_t)>& saved,
                          const Record** stored);
  void adopt_postings(size_t number, search::Postings postings);  // whose documents are all counted
  // All sums have this besides footprint_of().
  Footprint footprint_in_indexes(uint8_t db, const Record& record) const;
  void add_indexes_to(Digest& digest) const;

  uint64_t digest() const;
  uint64_t slot_digest(uint16_t slot) const;

  bool defragment(Mover& mover);  // containers/mover.h; the watcher is not told

 private:
  static constexpr unsigned page_slots = 128;
  static constexpr unsigned pages = slots / page_slots;
  struct Page;
  struct Directory;
  // The hashes whose fields have deadlines.
  struct ExpiringHashes {
    // Those whose fields all expire at one time are neither in by_first_field nor in by_last_field.
    DeadlineIndex by_only_time, by_first_field;
    // For counting keys: those of which all fields expire; and those of them whose key expires too,
    // by the later of both times.
    DeadlineIndex by_last_field, by_last_field_and_key;

    const DeadlineIndex& next_due() const;  // whichever of the first two has the earliest entry
    void insert(const Record& record);
    void erase(const Record& record);
    // Those that are absent although the deadline of their key has not passed.
    uint64_t emptied(int64_t now_ms) const;
    template <class Visit>
    void each_entry(const Record& record, Visit&& visit);
  };
  struct Database {
    Directory* directory = nullptr;  // counted
    DeadlineIndex deadlines;
    ExpiringHashes hashes;
    uint64_t records = 0;
    Footprint footprint;

    std::array<DeadlineIndex*, 5> indexes() {
      return {&deadlines, &hashes.by_only_time, &hashes.by_first_field, &hashes.by_last_field,
              &hashes.by_last_field_and_key};
    }
  };

  // Keeps the counts of records and bytes right, but neither deadlines nor the meter. Returns the old table.
  SlotTable exchange_table(uint8_t db, uint16_t slot, SlotTable table, Footprint bytes);
  void set_deadlines_apart(uint8_t db, uint16_t slot);
  const SlotTable* table_of(uint8_t db, uint16_t slot) const;
  void note_use_of_all(uint8_t db) const {
    if (omitted_ != nullptr) [[unlikely]]
      omitted_->uses_all(db);
  }
  std::nullptr_t note_miss(uint8_t db, const KeyPlace& place) const {
    if (omitted_ != nullptr) [[unlikely]]
      omitted_->misses(db, place.key);
    return nullptr;
  }
  bool page_empty(uint8_t db, uint16_t slot) const;
  Page& page_for_write(uint8_t db, uint16_t slot);
  const Record* find_stored(uint8_t db, const KeyPlace& place) const;  // also an expired one
  SharedRecord* find_stored_for_write(uint8_t db, const KeyPlace& place);
  template <class Content>
  int64_t put_content(uint8_t db, const KeyPlace& place, Content&& content, Revision revision,
                      int64_t deadline_ms, const Record** stored);
  // Due before each change of a key. `old`: nullptr if it is new.
  void note_change(const KeyPlace& key, const Record* old) {
    const uint64_t place = RecordTraits::place_of_hash(key.hash);
    if (changes_ != nullptr && !changes_->places().covers(place))
      changes_->add(place, old != nullptr ? footprint_of(*old) : Footprint());
  }
  static void release(Directory* directory);
  PrefixMeter& meter_for_write();
  void resize(uint8_t db, uint16_t slot, std::string_view key, Footprint growth);
  void forget_deadline(uint8_t db, const Record& record);
  void note_deadline(uint8_t db, const Record& record);
  // Due at once after anything that may have given a record another address.
  void follow(uint8_t db, const Record& record, DeadlineIndex::Address before) {
    if (DeadlineIndex::address_of(&record) != before) follow_in_indexes(db, record, before);
  }
  void follow_in_indexes(uint8_t db, const Record& record, DeadlineIndex::Address before);
  bool defragment_records(Mover& mover, uint8_t db);
  bool defragment_record(Mover& mover, uint8_t db, SharedRecord& record);
  static uint64_t page_digest(const Page& page);

  using Indexes = std::vector<std::shared_ptr<search::Index>>;
  bool may_be_indexed(uint8_t db, const Record& record) const {
    return indexes_ != nullptr && db == 0 &&
           (record.value.is(ValueType::hash) || record.value.is(ValueType::json));
  }
  // `record`: nullptr if it is gone.
  void update_indexes(std::string_view key, const Record* record,
                      const search::Touched& touched = {});
  // Returns what that costs a script.
  uint64_t set_document(size_t number, uint16_t slot, std::string_view key,
                        const search::Document* document);
  void update_index(size_t number, uint16_t slot, std::string_view key, const Record* record);
  // False: it has not begun, for lack of room.
  bool set_document(size_t number, uint16_t slot, const search::Document& document,
                    search::IndexAccount& account);
  void remove_documents(size_t number, std::span<const uint16_t> of_slots);
  search::Index& index_for_write(size_t number);
  void clear_index(size_t number);  // its backlog then has all keys
  void release_documents();         // without changing any sum
  void add_to_backlog(size_t number, const std::bitset<slots>& arrived);
  size_t first_with_backlog(const search::BuildRules& rules) const;
  bool defragment_indexes(Mover& mover);

  std::array<Database, databases> databases_;
  Footprint footprint_;  // of all databases
  std::vector<RemovedStream> removed_streams_;
  std::shared_ptr<PrefixMeter> meter_;  // shared with copies until it changes
  std::shared_ptr<Indexes> indexes_;    // likewise; null: there are none
  uint64_t dictionary_bytes_ = 0;
  SharedPrefixRules rules_;
  std::shared_ptr<ChangedKeys> changes_;
  OmittedRecords* omitted_ = nullptr;
  KeyspaceWatcher* watcher_ = nullptr;
  search::IndexAccount* account_ = nullptr;
};

template <class Visit>
uint64_t Keyspace::scan(uint8_t db, uint64_t cursor, uint64_t count, int64_t now_ms, Visit&& visit,
                        const CursorForm& form) const {
  constexpr uint64_t slots_walked_max = 4096;
  const unsigned below_position = 64 - form.position_bits;
  auto [slot, hash] = decode_cursor(cursor, form);
  uint64_t looked_at = 0, walked = 0;
  for (; slot < slots; ++slot, hash = 0) {
    if (looked_at >= count) return encode_cursor({slot, 0}, form);
    if (page_empty(db, static_cast<uint16_t>(slot))) {
      slot |= page_slots - 1;  // the page's last
      continue;
    }
    if (walked++ >= slots_walked_max) return encode_cursor({slot, 0}, form);
    const SlotTable* table = slot_table(db, static_cast<uint16_t>(slot));
    if (table == nullptr) continue;
    std::optional<uint64_t> stop;  // the position of the record that used up `count`
    uint64_t last = 0;
    bool more = false;
    const uint64_t first = hash;
    table->visit(table->rank_of_place(RecordTraits::place_of_hash(hash)),
                 [&](const SharedRecord& record) {
                   const uint64_t own = hash_of(record->key()), here = own >> below_position;
                   if (own < first) return true;  // a cursor can be finer than a place
                   if (stop && here != *stop) return more = true, false;
                   last = here;
                   if (!record->expired(now_ms)) visit(*record);
                   if (++looked_at >= count) stop = last;
                   return true;
                 });
    if (more) return encode_cursor({slot, (last + 1) << below_position}, form);
  }
  return 0;
}

}  // namespace coterie::state
