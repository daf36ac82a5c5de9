// Walks over a State in short steps, moves its pieces out of thinly used pages, and gives back the room
// that deletions have left in its containers (docs/decisions/0079-governor.md).
//
// It changes nothing that the state answers, and leaves alone what a copy or a reply shares. Like an
// applied entry, a step invalidates all pointers and views into the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/heap.h"

namespace coterie::state {

class State;

class Defragmenter {
 public:
  // Looks at about so many pieces; a long copy counts as several. True: a pass over the whole state
  // has ended, and the next call begins another. Between calls the state may change, or be replaced.
  bool step(State& state, Heap& heap, size_t pieces);
  // A whole pass over the keys alone, which may come between two commands of an entry.
  static void pass_over_keys(State& state, Heap& heap);

 private:
  std::vector<uint64_t> bookmark_;  // containers/mover.h
};

}  // namespace coterie::state
