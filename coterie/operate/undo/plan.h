// Compares the keys of a backup with those of the running cluster, and decides what becomes of each. The decision
// depends on the contents, and on the notes of earlier runs, so a restore that is repeated goes on where the last
// one has stopped.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "coterie/operate/undo/live_cluster.h"
#include "coterie/operate/undo/past_keys.h"

namespace coterie::undo {

enum class Fate : uint8_t {
  create,
  change,
  remove,
  kept,       // it should go back, but may hold a later write
  too_large,  // a Bloom filter that does not fit into a request
  newer,      // only writes that are no part of the mistake have changed it
  feed,       // the stream of a feed, which only the cluster writes
  expired,    // its deadline has passed since
  unchanged,
};

struct PlannedKey {
  std::string name;  // in the running cluster
  Fate fate = Fate::unchanged;
  state::SharedRecord record = {};  // none: the key is to be absent
  Fingerprint wanted = {}, seen = {};
  uint64_t mark = 0;  // stands for the name together with the version that it goes back to
  bool is_done = false;

  bool is_written() const { return fate <= Fate::remove; }
};

struct Plan {
  std::vector<PlannedKey> keys;  // ordered by name
  std::shared_ptr<state::StoredValues> stored_values;
};

struct PlanRules {
  Selection from, to;  // the second prefix takes the place of the first
  // Whether PastKey::left tells which keys the mistake has touched. If not, it may have touched any.
  bool knows_mistake = false;
  bool overwrites = false;  // a key goes back although it may hold a later write
};

// Of the keys that are read or written together.
inline constexpr size_t batch_keys_max = 256, batch_bytes_max = 256u << 10;

// It changes nothing. Errors as those of a LiveCluster.
Result<Plan> make_plan(PastKeys past, const PlanRules& rules, LiveCluster& cluster);

}  // namespace coterie::undo
