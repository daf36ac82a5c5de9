// Many writes on both sides of a cut, in the store without a leader: A is alone, B and C have each
// other. Every write goes to a random key and is based on what its side holds of it. The lab
// measures how far the sides differ, and what is left when the cut heals.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/replicate/options.h"

namespace coterie::labs::split {

struct DivergeOptions {
  uint64_t keys = 1'000;
  uint64_t writes = 500;  // on each side
  replicate::Conflicts conflicts = replicate::Conflicts::siblings;
  Duration retry = milliseconds(200);  // silent replicas are asked whether they are back
  uint64_t popular = 0;                // all writes go to so many of the keys; 0: to any
  uint64_t seed = 1;
  bool watched = false;  // look now and then, not at the end of the cut alone
};

// What a look at both sides shows.
struct Apart {
  uint64_t writes = 0;    // on each side, until then
  uint64_t differ = 0;    // keys that one of the sides has old
  uint64_t conflict = 0;  // of these, keys that both have changed; of `watched` ones
};

struct Diverged {
  std::vector<Apart> moments;  // the last is the end of the cut
  uint64_t conflicts = 0;      // keys with two values, when all replicas are alike again
  uint64_t lost = 0;           // confirmed writes that nobody has overwritten, and that are gone
  Duration alike;              // from the end of the cut until then
};

Diverged diverge(const DivergeOptions& options);

// So long it may take: until a silent replica is asked again, and then a round trip for every 32
// keys that it has missed.
Duration alike_within(const DivergeOptions& options);

}  // namespace coterie::labs::split
