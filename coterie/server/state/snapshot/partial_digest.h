// The digest of some parts of a state, computed in short steps while the state goes on changing.
// Nodes compare these at intervals (server/node/replica/state_checks.h). State::digest() would not do for that: it
// may have to read all data in one call, and a frozen copy of a whole state can double the memory.
//
// Each part but the last is a range of hash slots in all databases. The last part is everything
// other than keys: sessions, waiters, scripts, settings and so on.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

inline constexpr unsigned state_parts = 127;

class PartialDigest {
 public:
  // Freezes those parts, which costs a reference for each slot. The revision and the number of keys
  // always enter the digest. REQUIRES: each of `parts` < state_parts
  PartialDigest(const State& state, std::span<const unsigned> parts);

  // Reads about `bytes` of data: more only for one long string, or one leaf of a collection.
  // Returns the digest when it is complete; it does not depend on the size of the steps.
  std::optional<uint64_t> step(uint64_t bytes);

 private:
  void freeze_slots(const Keyspace& keyspace, unsigned part);
  bool add_record(const SharedRecord& record, uint64_t& bytes_left);

  Digest digest_;
  std::vector<CowTree<RecordTraits>> tables_;  // still to be read, from the back
  uint64_t rank_ = 0;                          // of the next record in the last of them
  std::optional<State> without_keys_;
};

}  // namespace coterie::state
