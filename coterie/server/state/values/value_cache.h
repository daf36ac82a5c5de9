// The contents of stored values that are in memory too. When it is trimmed, the oldest goes first, but one
// that has been used since it was last looked at gets a second chance (the CLOCK algorithm).
#pragma once

#include <cstdint>

#include "coterie/server/state/containers/from_malloc.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

// Exists while a value is loaded, held or being fetched.
struct CachedValue : FromMalloc {
  Value value;
  tree::Node* leaf = nullptr;  // instead, of a block of a collection
  StoredValue* stored = nullptr;
  CachedValue* older = nullptr;  // nullptr: it is not in the ring
  CachedValue* newer = nullptr;
  uint32_t holds = 0;
  bool is_loaded = false, is_used = false, is_fetched = false;
};

class ValueCache {
 public:
  ValueCache() { ring_.older = ring_.newer = &ring_; }
  ValueCache(const ValueCache&) = delete;
  ValueCache& operator=(const ValueCache&) = delete;

  uint64_t size() const { return size_; }
  uint64_t bytes() const { return bytes_; }

  void fill(StoredValue& stored, Value content);    // unless it is loaded already
  void fill(StoredValue& block, tree::Node* leaf);  // likewise; it takes the leaf over
  // A value that is held stays once it is loaded.
  static CachedValue& hold(StoredValue& stored);
  void let_go(StoredValue& stored);
  void drop(StoredValue& stored);  // unless it is held
  void trim(uint64_t bytes_max);
  static bool defragment(StoredValue& stored, Mover& mover);

 private:
  void link(CachedValue& cached);
  static void unlink(CachedValue& cached);

  CachedValue ring_;
  uint64_t size_ = 0, bytes_ = 0;
};

}  // namespace coterie::state
