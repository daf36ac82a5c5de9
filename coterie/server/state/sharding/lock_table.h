// The transactions across groups that hold locks in one group, wait for them, or were committed there.
// Only readers share locks. Locks are replicated state, and only an entry releases them.
//
// A key is locked by a 64-bit hash of its name, in all databases. Two keys with one hash share a lock,
// which costs a wait and nothing else. Transactions that wait are served in their order of arrival, and a
// new one does not overtake them, so none starves.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

// The slot in the upper 16 bits. Names that are no keys have a slot beyond the last.
using LockName = uint64_t;
inline LockName lock_of_key(const Keyspace& keyspace, const KeyPlace& place) {
  return uint64_t{keyspace.slot_of(place)} << 48 | place.hash >> 16;
}
LockName lock_of_name(std::string_view name);
uint64_t hash_of_attempt(const TransactionId& id);  // never 0
inline constexpr SlotRange all_names{slots, slots};

struct LockSet {
  std::vector<LockName> names = {};       // ascending
  SlotRanges slots = {};                  // likewise
  std::vector<std::string> awaited = {};  // the keys of a Lock that `wakes`

  bool covers(LockName name) const;
  bool overlaps(const LockSet& other) const;
  void add(const LockSet& other);
  bool operator==(const LockSet&) const = default;
};

struct GroupTransaction {
  enum class Stage : uint8_t { waiting, holding, committed };

  TransactionId id;
  GroupId home = {};
  uint64_t home_epoch = 0;
  bool is_home = false;
  uint32_t patience_ms = 0;
  Stage stage = Stage::waiting;
  uint64_t arrival = 0;  // orders those that wait
  uint32_t granted = 0;  // its Lock operations
  int64_t since_ms = 0;  // log time of the first of them
  LockSet locks = {};    // held, or waited for
  Payload parts = {};    // of a committed one: those of the other groups (encode_parts)
  uint64_t clock = 0;    // the group's clock for feeds at its last Lock
  bool shared = false;   // as in Lock
  // Of a prepared one (parallel_commit.h). It has no home, and its `parts` are a PreparedPart.
  uint64_t timestamp = 0;
  bool counted = false;         // by a resolver
  uint64_t lock_timestamp = 0;  // Lock::timestamp

  bool is_prepared() const { return timestamp != 0; }

  static constexpr size_t wire_fields_min = 12;
};

class LockTable {
 public:
  const std::map<TransactionId, GroupTransaction>& all() const { return transactions_; }
  const GroupTransaction* find(const TransactionId& id) const;
  bool holds_any() const { return holders_ > 0; }

  // nullptr: nobody holds it.
  const GroupTransaction* holder_of(LockName name) const;
  const GroupTransaction* writer_of(LockName name) const;  // likewise, without readers
  // Whether `id` can have these locks now: no other holds one, and none that came earlier waits for one.
  bool is_free(const TransactionId& id, const LockSet& wanted, bool shared = false) const;
  // The lowest clock of a holder whose effect a client may have seen already. 0: there is none.
  uint64_t oldest_acknowledged() const;
  // Those that hold one of these names, or wait for one. A transaction may come more than once.
  std::vector<const GroupTransaction*> rivals(const LockSet& wanted) const;
  // Why a Lock of this timestamp must not wait for `wanted`. None: it may, because its rivals are prepared or have
  // earlier timestamps, and so none of them can come to wait for it.
  struct Barrier {
    uint64_t timestamp = 0;  // the highest of a rival. 0: some have none, so no timestamp would do
    uint64_t holder = 0;     // then a hash of the last of those. 0: one of them may stay for long
  };
  std::optional<Barrier> barrier(const LockSet& wanted, uint64_t timestamp) const;
  // In their order of arrival.
  std::vector<TransactionId> waiting() const;
  // Keys that expire after this time must not be removed, because a holder may still see them.
  int64_t expiry_horizon_ms() const;

  // A new transaction, which waits for its locks until grant(). Sets `stage` and `arrival`.
  void add(GroupTransaction transaction);
  // A new transaction, which gets its locks at once. Sets `stage` and `granted`.
  void hold(GroupTransaction transaction);
  // REQUIRES of the following: the transaction is there
  void grant(const TransactionId& id, const LockSet& locks, int64_t now_ms, uint64_t clock = 0);
  void commit(const TransactionId& id, Payload parts);  // releases its locks
  void remove(const TransactionId& id);
  void count(const TransactionId& id) { transactions_.at(id).counted = true; }
  void set_parts(const TransactionId& id, Payload parts) {
    transactions_.at(id).parts = std::move(parts);
  }

  // For a snapshot. False: it contradicts those restored before.
  bool restore(GroupTransaction transaction);

 private:
  void index(const GroupTransaction& holder, const LockSet& locks);
  void release(GroupTransaction& transaction);

  std::map<TransactionId, GroupTransaction> transactions_;
  boost::unordered_flat_map<LockName, TransactionId> names_;  // that are held; in no order
  std::vector<TransactionId> slot_holders_;
  std::set<TransactionId> readers_;  // they hold shared locks, which are in neither of these two
  std::map<uint64_t, TransactionId> waiting_;  // by arrival
  size_t holders_ = 0;
};

}  // namespace coterie::state
