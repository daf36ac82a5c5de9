// See value_cache.h.
#include "coterie/server/state/values/value_cache.h"

#include <utility>

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/values/leaf_type.h"

namespace coterie::state {

namespace {
uint64_t bytes_in_cache(const StoredValue& stored) { return stored.heap + uint64_t{64}; }
}  // namespace

void ValueCache::link(CachedValue& cached) {
  cached.newer = &ring_;
  cached.older = std::exchange(ring_.older, &cached);
  cached.older->newer = &cached;
}

void ValueCache::unlink(CachedValue& cached) {
  if (cached.older == nullptr) return;
  cached.older->newer = cached.newer;
  cached.newer->older = std::exchange(cached.older, nullptr);
}

CachedValue& ValueCache::hold(StoredValue& stored) {
  if (stored.cached == nullptr) {
    stored.cached = new CachedValue;
    stored.cached->stored = &stored;
  }
  ++stored.cached->holds;
  return *stored.cached;
}

void ValueCache::let_go(StoredValue& stored) {
  CachedValue& cached = *stored.cached;
  if (--cached.holds > 0) return;
  if (!cached.is_loaded) return drop(stored);
  if (cached.older == nullptr) link(cached);
}

void ValueCache::fill(StoredValue& stored, Value content) {
  CachedValue& cached = hold(stored);
  if (!std::exchange(cached.is_loaded, true)) {
    cached.value = std::move(content);
    ++size_;
    bytes_ += bytes_in_cache(stored);
  }
  let_go(stored);
}

void ValueCache::fill(StoredValue& block, tree::Node* leaf) {
  if (block.is_cached()) return LeafType::of(block).release(leaf);
  fill(block, Value());
  block.cached->leaf = leaf;
}

void ValueCache::drop(StoredValue& stored) {
  if (stored.cached == nullptr || stored.cached->holds > 0) return;
  if (stored.cached->is_loaded) {
    --size_;
    bytes_ -= bytes_in_cache(stored);
  }
  if (stored.cached->leaf != nullptr) LeafType::of(stored).release(stored.cached->leaf);
  unlink(*stored.cached);
  delete std::exchange(stored.cached, nullptr);
}

void ValueCache::trim(uint64_t bytes_max) {
  // If all have been used, a whole round would take long.
  constexpr unsigned chances_in_a_row_max = 64;
  for (unsigned chances = 0; bytes_ > bytes_max && ring_.newer != &ring_;) {
    CachedValue& oldest = *ring_.newer;
    unlink(oldest);
    if (std::exchange(oldest.is_used, false) && ++chances <= chances_in_a_row_max) {
      link(oldest);
    } else {
      drop(*oldest.stored);
      chances = 0;
    }
  }
}

bool ValueCache::defragment(StoredValue& stored, Mover& mover) {
  if (stored.cached == nullptr) return true;
  stored.cached->stored = &stored;
  if (stored.cached->holds > 0 || !stored.cached->is_loaded) return true;
  mover.offer(stored.cached);
  stored.cached->older->newer = stored.cached->newer->older = stored.cached;
  return stored.cached->value.defragment(mover);
}

}  // namespace coterie::state
