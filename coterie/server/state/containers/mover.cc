// See mover.h.
#include "coterie/server/state/containers/mover.h"

#include <cstring>

namespace coterie::state {

void* Mover::better_copy(const void* piece, size_t bytes) {
  if (is_resuming()) return nullptr;  // an earlier step has offered it
  count(1);
  void* better = heap_.better_place(piece, bytes);
  if (better == nullptr) return nullptr;
  count_copy(bytes);
  return std::memcpy(better, piece, bytes);
}

void* Mover::place_for(void* piece, size_t bytes) {
  void* better = better_copy(piece, bytes);
  if (better == nullptr) return piece;
  heap_.vacate(piece);
  return better;
}

void Mover::offer(Payload& payload) {
  Slab* slab = payload.slab();
  if (slab == nullptr || slab->references > 1) return count(1);
  const ptrdiff_t offset = payload.data() - slab->bytes();
  const size_t size = payload.size();
  ++slab->references;
  payload = {};
  offer(slab, slab->allocated_bytes());
  payload = Payload(*slab, {slab->bytes() + offset, size});
  --slab->references;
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
