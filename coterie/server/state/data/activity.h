// What is done to keys at one node: counters for INFO, the reads and changes that CLIENT TRACKING
// follows, and the uses that eviction goes by. It differs from node to node. The state writes into
// it (State::report_to), and nothing that the state does or answers depends on it.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/requests/effects.h"
#include "coterie/server/state/values/key_usage.h"

namespace coterie::state {

class SearchCopies;
struct StateData;

// The request that is being executed. Without a session, `number` is the node's own name for it;
// 0: there is none.
struct Origin {
  SessionId session;
  uint64_t number = 0;
};

struct KeyAccess {
  enum class Kind : uint8_t {
    read,
    changed,
    all_changed,
    state_replaced,  // by a snapshot: what was read and changed on the way is not known
  };
  Kind kind = Kind::read;
  Origin origin;
  std::string key;
};

// A read past the log, of which the other nodes are to be told.
struct KeyUse {
  uint8_t db = 0;
  uint8_t frequency = 0;
  std::string key;
};

class Activity {
 public:
  struct Counters {
    uint64_t hits = 0;  // keys that reads have found
    uint64_t misses = 0;
    uint64_t expired = 0;
    uint64_t evicted = 0;
    uint64_t changes = 0;
    uint64_t expired_fields = 0;
  };
  Counters counters;
  std::shared_ptr<SearchCopies> search_copies;  // null until the first search across groups

  // Set by the node.
  bool lists_accesses = false;
  Origin origin;
  int64_t now_ms = 0;               // log time as the node estimates it between entries
  std::set<uint64_t> not_touching;  // reads past the log that are no use (CLIENT NO-TOUCH)
  uint64_t chance = 0;              // a seed

  // Taken away by the node in each turn.
  std::vector<KeyAccess> accesses;   // in the order in which they happened
  std::vector<KeyUse> uses;          // only while eviction goes by them
  std::vector<Published> published;  // "keymiss" of reads

  void read(std::string_view key, bool found) {
    ++(found ? counters.hits : counters.misses);
    if (lists_accesses) list(KeyAccess::Kind::read, key);
  }
  void changed(std::string_view key) {
    ++counters.changes;
    if (lists_accesses) list(KeyAccess::Kind::changed, key);
  }
  // Not by the request that is being executed.
  void changed_unasked(std::string_view key, EventClass why);
  void list(KeyAccess::Kind kind, std::string_view key = {});

  void used(uint8_t db, std::string_view key, KeyUsage& usage, const ClusterSettings& settings) {
    if (settings.policy() == EvictionPolicy::noeviction) return usage.set(now_ms);
    count_use(db, key, usage, settings);
  }
  void used_elsewhere(const StateData& state, const KeyUse& use) const;
  bool touches() const {
    return not_touching.empty() || origin.session || !not_touching.contains(origin.number);
  }

 private:
  void count_use(uint8_t db, std::string_view key, KeyUsage& usage,
                 const ClusterSettings& settings);
};

// The origin of the reads past the log that follow, for the Activity of `state` if it has one.
void name_read(const StateData& state, uint64_t number);
// nullptr: there is no such key.
const KeyUsage* find_usage(const StateData& state, uint8_t db, std::string_view key);

}  // namespace coterie::state
