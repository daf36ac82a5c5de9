// Search indexes in snapshots and in the catalog (docs/formats/search.md), when they are built, and
// how far they may grow.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/payload.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/search/index_rules.h"

namespace coterie::state {

class Keyspace;
struct StateData;

Payload encode_indexes(const Keyspace& keys);                    // empty: there are none
bool install_indexes(StateData& state, const Payload& encoded);  // false: they are malformed

// With their backlogs. The frame comes before the keys.
void write_indexes(const StateData& state, snapshot::FrameWriter& frame);
bool read_indexes(StateData& state, snapshot::FrameReader& in);

search::BuildRules build_rules(const StateData& state);
// Whether the next entry adds old keys to an index. That may pause while memory is short.
bool is_indexing(const StateData& state);
// One step of that. A new index fails if it would fill the memory.
// REQUIRES: state.keyspace.has_backlog(rules)
void continue_indexing(StateData& state, const search::BuildRules& rules);
// For a state that reaches Feature::charged_indexing with indexes that have outgrown all limits.
void defer_outgrown_indexes(StateData& state);

// While it exists, the indexes of a keyspace draw on the memory that a request may take
// (docs/decisions/0093-search.md). Below Feature::charged_indexing it does nothing.
class IndexCharge {
 public:
  enum class Excess : uint8_t {
    refused,    // the caller asks for refusal(), and can undo its changes
    deferred,   // they cannot be refused, so their keys wait in a backlog
    discarded,  // the keyspace is a copy whose indexes nobody will read
  };

  IndexCharge(const StateData& state, Keyspace& keys, Excess excess);
  ~IndexCharge();
  IndexCharge(const IndexCharge&) = delete;
  IndexCharge& operator=(const IndexCharge&) = delete;

  // Ends the charge. Empty: the changes may stay. Otherwise they must be undone, and then ask_again() is due.
  std::string refusal();
  void ask_again() const;  // so that a group claims the room for the next attempt
  uint64_t steps() const { return account_.steps; }

 private:
  const StateData& state_;
  Keyspace* keys_ = nullptr;  // nullptr: nothing is charged
  search::IndexAccount account_;
  search::IndexAccount* outer_ = nullptr;
  uint64_t counted_before_ = 0, wanted_bytes_ = 0;
};

}  // namespace coterie::state
