// A SlotSender makes the edits that bring a SlotReceiver up to date with some slots of a keyspace, in
// iterations. Each iteration freezes the slots, and sends what differs from the iteration before (diff/key_differ.h).
// Expired keys that are not removed yet are sent like all others.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/state/diff/key_differ.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/keyspace/rehash.h"

namespace coterie::state {

class WantedValues;

class SlotSender {
 public:
  explicit SlotSender(const std::bitset<slots>& sent);
  // Sends only the keys that get another slot. Each iteration then begins with a search for them.
  explicit SlotSender(const Rehash& rehash);

  // Costs a reference for each slot that has keys. `may_rename`: the receiver knows EditKind::rename_key.
  // REQUIRES: iteration_ended()
  void begin_iteration(const Keyspace& keyspace, bool may_rename = false);
  // The next bytes of the iteration, after about `work_max` of work (work_budget.h). They are no more than
  // that, may be none, and may end within an edit. REQUIRES: work_max > 0
  Payload next(size_t work_max);
  // The stored values that it is going to need for that. REQUIRES: this is the first iteration
  void want_values(size_t work_max, WantedValues& wanted) const;
  bool iteration_ended() const { return written_ && unsent_.empty(); }
  uint64_t iteration_work() const { return iteration_work_; }

  uint64_t keys() const { return keys_; }  // that this iteration has frozen
  // What SlotReceiver::digest() must be now. REQUIRES: iteration_ended()
  uint64_t digest() const;

 private:
  Keyspace::SlotTable frozen_table(const Keyspace& keyspace, uint8_t db, uint16_t slot) const;
  bool write(EditWriter& out);
  void write_rename(EditWriter& out, const KeyDiffer::Rename& rename);
  bool write_key(EditWriter& out, uint8_t db, const Record* old, const Record* now);

  std::optional<Rehash> rehash_;
  std::vector<uint16_t> slots_;  // ascending
  KeyDiffer keys_differ_;        // its tables are in the order of database and slot
  // Of the key that is open. The edits refer to these copies, which stay in memory.
  std::unique_ptr<std::pair<Value, Value>> versions_;
  std::unique_ptr<ValueEdits> value_;
  bool written_ = true;
  Payload unsent_;
  uint64_t iteration_work_ = 0;
  uint64_t keys_ = 0;
  uint64_t digest_sum_ = 0;  // of the keys that the receiver has
};

}  // namespace coterie::state
