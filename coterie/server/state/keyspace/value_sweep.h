// A pass over a keyspace that moves values to the disk, or back into memory. It changes nothing that a
// command can see, and the keyspace may change between its steps. Like any write it copies what frozen
// copies share, so they keep their values where they were.
#pragma once

#include <cstdint>

#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

class ValueSweep {
 public:
  enum class Goal : uint8_t {
    store,
    store_all,  // also those that are too small to save memory
    load,
  };
  enum class Outcome : uint8_t { goes_on, done, failed };  // failed: the disk is full, or damaged

  ValueSweep(StoredValues& values, Goal goal) : values_(values), goal_(goal) {}

  static bool is_crowded(const Keyspace& keyspace, const StoredValues& values);
  Goal goal() const { return goal_; }
  // Does about as much work as moving `bytes`. REQUIRES: as StoredValues::trim()
  Outcome step(Keyspace& keyspace, uint64_t bytes);
  // For a value that is in no keyspace yet. Of a stream, only the blocks from that rank on.
  // `is_growing`: as for store_leaves().
  void move_whole(Value& value, uint64_t first_block, bool is_growing = false);

 private:
  bool may_have_work(Footprint bytes) const {
    return goal_ != Goal::store || bytes.unstored > 0 || (is_crowded_ && bytes.directory > 0);
  }
  bool is_due(const Record& record) const;
  bool step_in_slot(Keyspace& keyspace);  // false: the slot is done
  bool goes_into_blocks(const Value& value) const;
  // These return whether the value may have changed.
  bool move(Value& value);
  bool move_blocks(Value& stream);
  bool move_leaves(Value& collection);

  StoredValues& values_;
  Goal goal_;
  uint8_t db_ = 0;
  uint16_t slot_ = 0;
  uint64_t rank_ = 0;
  uint64_t block_ = 0;  // not 0: the value at `rank_` is done up to this block or position
  int64_t work_left_ = 0;
  bool has_failed_ = false, is_growing_ = false;
  // Whether memory has room for more blocks of collections that could be stored whole, or lacks it for those
  // that there are.
  bool has_room_for_blocks_ = false, is_crowded_ = false;
};

// For a reader of all keys that stands at this record, and is about to write so many bytes.
void want_records(const Keyspace& keys, uint8_t db, uint16_t slot, uint64_t rank,
                  uint64_t bytes_max, WantedValues& wanted);

// Keeps a long entry or script within the limits of the table, if there is one. It is due before each command,
// and in any other loop that changes many keys. `changing`: nullptr before a read.
// REQUIRES: as StoredValues::trim(), and nobody points to a record of `changing`
void make_room_between_keys(StoredValues* values, Keyspace* changing);

}  // namespace coterie::state
