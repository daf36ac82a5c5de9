// See watch.h.
#include "coterie/course/algorithms/detect/watch.h"

#include <utility>

namespace coterie::detect {

Watch::Watch(Detector detector) : detector_(std::move(detector)) {}

void Watch::heard(uint64_t sequence, Instant at, std::vector<Change>& changes) {
  silent(at, changes);
  detector_.heard(sequence, at);
  if (trusts_ || detector_.suspects(at)) return;
  trusts_ = true;
  changes.push_back({at, false});
}

void Watch::silent(Instant until, std::vector<Change>& changes) {
  if (!trusts_ || !detector_.suspects(until)) return;
  trusts_ = false;
  changes.push_back({detector_.suspects_at(), true});
}

}  // namespace coterie::detect
