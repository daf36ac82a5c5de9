// What the clients have seen in one round of twin_check.h, and the search for the order that explains it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "coterie/tools/trial/shards/bare/bare_log.h"
#include "coterie/tools/trial/shards/bare/twin_requests.h"

namespace coterie::trial {

// The digest and the deadline of each key that has not expired, by database and name.
using TwinKeys = std::multimap<std::pair<uint8_t, std::string>, std::pair<uint64_t, int64_t>>;
TwinKeys twin_keys_of(const std::vector<const state::State*>& states);

// Sorted, and without those of expiry: which entry removes a key that is born expired depends on the locks.
std::vector<std::string> twin_events_of(const std::vector<state::Published>& published);

struct TwinRound {
  struct Asked {
    enum class Fate : uint8_t { open, answered, refused, unknown };
    TwinRequest request;
    uint64_t connection = 0;
    uint64_t called = 0, returned = 0;  // on a clock that ticks with each of these
    Fate fate = Fate::open;
    std::string reply = {};
  };

  std::vector<Asked> asked = {};  // in the order of their calls; fewer than 64
  TwinKeys keys = {};
  std::vector<std::string> events = {};

  // Executes the requests on `twin`, in an order that explains all this. If there is none, it returns what was seen,
  // and how far the best order got.
  std::optional<std::string> explain(BareLog& twin, SessionId session) const;
};

}  // namespace coterie::trial
