// The two forms of a collection in one pointer: it is packed (packed_items.h) while it is small,
// and large otherwise. Copies share either form until one of them changes it.
//
// Near the border the form depends on the history, so it may differ between replicas. Nothing that a
// collection answers may depend on it (docs/decisions/0025-packed-collections.md).
//
//   Packed   is one aligned pointer
//   Large    is made from a Packed, and is cheap to copy: trees (cow_tree.h) and counts
//
// May be moved by memmove.
#pragma once

#include <cstdint>
#include <cstring>
#include <new>
#include <utility>

#include "coterie/server/state/containers/from_malloc.h"

namespace coterie::state {

class Mover;  // mover.h

template <class Packed, class Large>
class PackedOrLarge {
 public:
  PackedOrLarge() : packed_() {}
  PackedOrLarge(const PackedOrLarge& other) {
    if (other.is_packed()) {
      new (&packed_) Packed(other.packed_);
    } else {
      large_ = other.large_;
      ++shared()->references;
    }
  }
  PackedOrLarge(PackedOrLarge&& other) noexcept { take(other); }
  PackedOrLarge& operator=(PackedOrLarge other) noexcept {
    destroy();
    take(other);
    return *this;
  }
  ~PackedOrLarge() { destroy(); }

  bool is_packed() const {
    static_assert(sizeof(Packed) == sizeof(uintptr_t));
    uintptr_t word;
    std::memcpy(&word, static_cast<const void*>(this), sizeof word);
    return (word & large_flag) == 0;
  }
  const Packed& packed() const { return packed_; }        // REQUIRES: is_packed()
  Packed& packed() { return packed_; }                    // REQUIRES: is_packed()
  const Large& large() const { return shared()->large; }  // REQUIRES: !is_packed()

  // Made from the packed form, or copied if it is shared.
  Large& large_for_write() {
    if (is_packed() || shared()->references > 1) {
      auto* own = new Shared{{}, 1, is_packed() ? Large(packed_) : Large(large())};
      destroy();
      large_ = reinterpret_cast<uintptr_t>(own) + large_flag;
    }
    return shared()->large;
  }

  // Offers the packed form, or the piece that holds the large one. Returns the large form if nobody
  // shares it, for the caller to go on with. Defined in defragment.h.
  Large* defragment(Mover& mover);

 private:
  static constexpr uintptr_t large_flag = 1;
  struct Shared : FromMalloc {
    uint32_t references;
    Large large;
  };

  Shared* shared() const { return reinterpret_cast<Shared*>(large_ - large_flag); }
  // Out of line, so that the destructor of a Value stays short.
  [[gnu::noinline]] static void release(Shared* one) {
    if (--one->references == 0) delete one;
  }
  void destroy() { is_packed() ? packed_.~Packed() : release(shared()); }
  void take(PackedOrLarge& other) {
    std::memcpy(static_cast<void*>(this), static_cast<void*>(&other), sizeof other);
    new (&other.packed_) Packed();
  }

  union {
    Packed packed_;
    uintptr_t large_;  // the address of a Shared, plus large_flag
  };
};

}  // namespace coterie::state
