// The keyspace: for each of 16 databases an array of 16384 hash slots, each a table of records
// ordered by the hash of the key, then the key. A copy shares everything; a write copies what it
// touches: the page of slot references, and the path to the record inside the slot's table
// (cow_tree.h), so that even a slot with a million keys (hash tags) costs only a path.
//
// Expired means deadline_ms <= now_ms. Expired records are not found; they are removed a few at
// each applied entry, in order of their deadlines. Nobody can tell whether an expired record is
// still there: it counts as absent everywhere, its revision as 0, and its removal is no change: it
// takes no revision. A hash is also expired when all its fields are (value_hash.h).
//
// Order of keys: slot, hash, key. It is the same on every node and is not disturbed by changes of
// other keys, so a SCAN cursor is a place in it (scan_cursor.h).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/store/state/batch.h"
#include "coterie/store/state/bytes.h"
#include "coterie/store/state/cow_tree.h"
#include "coterie/store/state/deadlines.h"
#include "coterie/store/state/key_usage.h"
#include "coterie/store/state/scan_cursor.h"
#include "coterie/store/state/slot.h"
#include "coterie/store/state/value.h"

namespace coterie::state {

struct Record {
  Bytes key;
  [[no_unique_address]] Value value;
  mutable KeyUsage usage;  // not replicated
  Revision revision;       // of the command that changed it last
  int64_t deadline_ms = no_deadline;

  bool has_field_deadlines() const {
    return value.is(ValueType::hash) && value.hash().has_deadlines();
  }
  bool has_expired_fields(int64_t now_ms) const {
    return has_field_deadlines() && value.hash().first_deadline_ms() <= now_ms;
  }
  // From when on the key is absent.
  int64_t end_ms() const {
    return has_field_deadlines() ? std::min(deadline_ms, value.hash().last_deadline_ms())
                                 : deadline_ms;
  }
  bool expired(int64_t now_ms) const { return end_ms() <= now_ms; }
};

struct RecordTraits {
  using Element = Record;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 64;
  using Probe = std::string_view;
  static Probe probe(const Record& record) { return record.key.view(); }
  static uint64_t place(Probe key) { return hash_of(key); }
  static uint64_t digest(const Record& record);
};

// Where a key is: computed once for several uses.
struct KeyPlace {
  std::string_view key;
  uint64_t hash = 0;
  uint16_t slot = 0;

  KeyPlace() = default;
  explicit KeyPlace(std::string_view k) : key(k), hash(hash_of(k)), slot(key_slot(k)) {}
};

class Keyspace {
 public:
  Keyspace();
  Keyspace(const Keyspace&);
  Keyspace& operator=(const Keyspace&);
  Keyspace(Keyspace&&) noexcept;
  Keyspace& operator=(Keyspace&&) noexcept;
  ~Keyspace();

  // The record when it is there and not expired. Valid until the next change.
  const Record* find(uint8_t db, const KeyPlace& place, int64_t now_ms) const;
  Revision revision(uint8_t db, const KeyPlace& place, int64_t now_ms) const;  // 0: absent

  // Inserts or overwrites. The deadline is as given: what was there before is forgotten. Returns
  // the end_ms() of what was there, INT64_MIN when nothing was. `stored`, if given, gets the record.
  int64_t put(uint8_t db, const KeyPlace& place, Value value, Revision revision,
              int64_t deadline_ms, const Record** stored = nullptr);
  // The record for changing its value or revision, not its key or deadline. After the change,
  // update_size() with the value's content_bytes() of before. nullptr: absent or expired. Valid
  // until the next change.
  Record* find_for_write(uint8_t db, const KeyPlace& place, int64_t now_ms);
  void update_size(uint8_t db, const Record& record, uint64_t content_bytes_before);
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
  // as one. A hash that stays has changed, and takes the next `revision`.
  enum class Loss : uint8_t { some_fields, all_fields, expired_key };
  using Lost = std::function<void(uint8_t db, std::string_view key, Loss)>;
  void remove_expired_fields(int64_t now_ms, uint64_t most, Revision& revision,
                             const Lost& on_loss = {});
  int64_t next_deadline_ms() const;  // of any record or field, no_deadline: none

  uint64_t size(uint8_t db, int64_t now_ms) const;      // without the expired
  uint64_t expiring(uint8_t db, int64_t now_ms) const;  // of them those that have a deadline
  uint64_t memory_bytes() const;  // an estimate that depends on keys and values alone
  static uint64_t record_bytes(const Record& record);  // its share of that
  const CowTree<DeadlineTraits>& deadlines(uint8_t db) const { return databases_[db].deadlines; }
  uint64_t slot_size(uint8_t db, uint16_t slot) const;  // with the expired not yet removed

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
    if (const SlotTable* table = slot_table(db, slot)) table->visit(first, visit);
  }
  // The record of a rank in the order of keys, the expired not yet removed included. nullptr: rank
  // too high.
  const Record* at_rank(uint8_t db, uint64_t rank) const;
  uint64_t records(uint8_t db) const {
    return databases_[db].records;
  }  // the expired not yet removed included

  uint64_t digest() const;
  uint64_t slot_digest(uint16_t slot) const;

 private:
  using SlotTable = CowTree<RecordTraits>;
  static constexpr unsigned page_slots = 128;
  static constexpr unsigned pages = slots / page_slots;
  struct Page;
  struct Directory;
  // The hashes whose fields have deadlines.
  struct ExpiringHashes {
    CowTree<DeadlineTraits> by_first_field;
    // For counting keys: those of which all fields expire; and those of them whose key expires too,
    // by the later of both times.
    CowTree<DeadlineTraits> by_last_field, by_last_field_and_key;

    void insert(const Record& record);
    void erase(const Record& record);
    // Those that are absent although the deadline of their key has not passed.
    uint64_t emptied(int64_t now_ms) const;
    template <class Visit>
    void each_entry(const Record& record, Visit&& visit);
  };
  struct Database {
    Directory* directory = nullptr;  // counted
    CowTree<DeadlineTraits> deadlines;
    ExpiringHashes hashes;
    uint64_t records = 0;
    uint64_t memory_bytes = 0;
  };

  const SlotTable* slot_table(uint8_t db, uint16_t slot) const;  // nullptr: empty
  bool page_empty(uint8_t db, uint16_t slot) const;
  Page& page_for_write(uint8_t db, uint16_t slot);
  static void release(Directory* directory);
  void forget_deadline(uint8_t db, const Record& record);
  void note_deadline(uint8_t db, const Record& record);
  static uint64_t page_digest(const Page& page);

  std::array<Database, databases> databases_;
  std::vector<RemovedStream> removed_streams_;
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
    table->visit(table->rank_of_place(hash), [&](const Record& record) {
      const uint64_t here = hash_of(record.key.view()) >> below_position;
      if (stop && here != *stop) return more = true, false;
      last = here;
      if (!record.expired(now_ms)) visit(record);
      if (++looked_at >= count) stop = last;
      return true;
    });
    if (more) return encode_cursor({slot, (last + 1) << below_position}, form);
  }
  return 0;
}

}  // namespace coterie::state
