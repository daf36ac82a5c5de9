// The versions of one key that one replica holds. Two copies can always be merged, in any order and
// as often as one likes: that is what lets replicas differ for a while.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/clock/dotted_version.h"
#include "coterie/course/algorithms/crdt/registers.h"
#include "coterie/course/algorithms/replicate/options.h"

namespace coterie::replicate {

using Context = clock::VersionVector;  // what a reader had seen; comes back with its write

// What somebody wrote: a value, or that the key is removed. A removal is written, kept and merged
// like a value, as a tombstone: a replica that held nothing instead would take the old value from
// the next one that had not heard of it.
struct Written {
  std::string value;
  std::optional<WallTime> removed_at{};  // by the clock of its coordinator

  bool operator==(const Written&) const = default;
};

struct Versions {
  // A cluster uses one of the two, by Options::conflicts; the other stays empty.
  clock::Siblings<Written> siblings;
  crdt::LwwRegister<Written> newest;

  bool empty() const { return siblings.empty() && !newest.stamp().by; }  // never written
  std::vector<std::string> values() const;  // in the same order everywhere; no tombstones
  size_t size() const;                      // of values()
  // Whether nothing is left but tombstones, all from before `then`.
  bool removed_before(WallTime then) const;

  // `writer` must be a name of the replica that holds this object. The last writer may not be this
  // one: then the value is lost at once.
  void write(Conflicts conflicts, NodeId writer, const Context& seen, WallTime now,
             Written written);
  void merge(const Versions& other);
  uint64_t digest() const;  // 0 when empty

  bool operator==(const Versions&) const = default;
};

}  // namespace coterie::replicate
