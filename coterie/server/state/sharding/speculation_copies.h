// The copies of a replica's keys on which transactions have tried their steps. A transaction that finds
// its copy again sends only its new steps. The copies are the replica's own, and any may be dropped at any
// time: its transaction then sends all steps once more.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

// Whether the state has granted so many Lock operations of the transaction, and still holds them. Any
// replica of which that is true has the transaction's keys as the leader has them.
bool holds_locks(const StateData& state, const TransactionId& id, uint32_t locks);

class SpeculationCopies {
 public:
  static constexpr size_t copies_max = 64;

  // Removes the copy that the request continues. None: it is not here.
  std::optional<Keyspace> take(const Speculate& request);
  // `keys` have had the request's certain steps. Does nothing if there are copies_max others.
  void keep(const Speculate& request, const Keyspace& keys);
  void drop_ended(const StateData& state);  // due after each entry
  size_t size() const { return copies_.size(); }

 private:
  struct Copy {
    uint64_t name = 0;
    uint32_t locks = 0;
    Keyspace keys;
  };
  std::map<TransactionId, Copy> copies_;
};

}  // namespace coterie::state
