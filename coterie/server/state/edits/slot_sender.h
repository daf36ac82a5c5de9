// A SlotSender makes the edits that bring a SlotReceiver up to date with some slots of a keyspace, in
// rounds. Each round freezes the slots, and sends what differs from the round before. So it does not
// matter how keys have changed: by a command, a flush, an exchange of databases, eviction or expiry.
// Expired keys that are not removed yet are sent like all others.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/keyspace/rehash.h"

namespace coterie::state {

class WantedValues;

class SlotSender {
 public:
  explicit SlotSender(const std::bitset<slots>& sent);
  // Sends only the keys that get another slot. Each round then begins with a search for them.
  explicit SlotSender(const Rehash& rehash);

  // Costs a reference for each slot that has keys. REQUIRES: round_ended()
  void begin_round(const Keyspace& keyspace);
  // The next bytes of the round, after about `work_max` of work (edit_writer.h). They are no more than
  // that, may be none, and may end within an edit. REQUIRES: work_max > 0
  Payload next(size_t work_max);
  // The stored values that it is going to need for that. REQUIRES: this is the first round
  void want_values(size_t work_max, WantedValues& wanted) const;
  bool round_ended() const { return written_ && unsent_.empty(); }
  uint64_t round_work() const { return round_work_; }

  uint64_t keys() const { return keys_; }  // that this round has frozen
  // What SlotReceiver::digest() must be now. REQUIRES: round_ended()
  uint64_t digest() const;

 private:
  // The records of one slot of one database, in the round before and in this one.
  struct Table {
    uint8_t db = 0;
    uint16_t slot = 0;
    Keyspace::SlotTable before = {}, after = {};
  };

  Keyspace::SlotTable frozen_table(const Keyspace& keyspace, uint8_t db, uint16_t slot) const;
  bool write(EditWriter& out);
  bool write_key(EditWriter& out, uint8_t db, const SharedRecord* old, const SharedRecord* now);

  std::optional<Rehash> rehash_;
  std::vector<uint16_t> slots_;  // ascending
  std::vector<Table> tables_;    // in the order of database and slot
  size_t next_table_ = 0;
  TreePosition at_;
  // Of the key that is open. The edits refer to these copies, which stay in memory.
  std::unique_ptr<std::pair<Value, Value>> versions_;
  std::unique_ptr<ValueEdits> value_;
  bool written_ = true;
  Payload unsent_;
  uint64_t round_work_ = 0;
  uint64_t keys_ = 0;
  uint64_t digest_sum_ = 0;  // of the keys that the receiver has
};

}  // namespace coterie::state
