// See mover.h.
#include "coterie/server/state/containers/mover.h"

#include <cstring>

namespace coterie::state {

void* Mover::place_for(void* piece, size_t bytes) {
  if (is_resuming()) return piece;  // an earlier step has offered it
  count(1);
  void* better = heap_.better_place(piece, bytes);
  if (better == nullptr) return piece;
  std::memcpy(better, piece, bytes);
  heap_.vacate(piece);
  count_copy(bytes);
  return better;
}

uint64_t Mover::resume() {
  if (bookmark_.empty()) return 0;
  const uint64_t position = bookmark_.back();
  bookmark_.pop_back();
  return position;
}

bool Mover::stop_at(uint64_t position) {
  bookmark_.push_back(position);
  return false;
}

}  // namespace coterie::state
