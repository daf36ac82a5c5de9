// A service moves to another address while a client calls it once a second. Registry, registrants
// and resolver are those of course/algorithms/naming; a message takes 1 ms.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::discovery {

enum class Change : uint8_t {
  crash,           // the instance dies, and another starts at a new address at that moment
  address_reused,  // likewise, and another service gets the old address
  planned,         // the new one starts, the old one withdraws, and stops later
  registry_down,   // nothing moves, but the registry dies
};

struct Move {
  Change change = Change::crash;
  Duration lease = seconds(30);
  Duration time_to_live = seconds(30);
  bool resolves_once = false;     // the client keeps the first address for ever
  bool reports_failures = false;  // to its resolver
  bool uses_stale = true;         // answers, when the registry is silent
  bool drains = true;             // a withdrawn instance serves for another time to live
  bool checks_identifier = true;  // a process refuses calls that were meant for another

  int64_t watched_s() const { return (lease + time_to_live).ms() / 1000 + 10; }  // after the change
};

struct Calls {
  std::vector<Duration> failed;  // when each was made, from the change on
  uint64_t misdelivered = 0;     // carried out by the wrong service
};

// The change comes at a random moment of the lease and of the cached answer's life.
Calls observe(const Move& move, uint64_t seed);
picture::Run tell(const Move& move, uint64_t seed);

}  // namespace coterie::labs::discovery
