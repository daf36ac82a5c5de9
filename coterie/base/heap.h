// The process's heap, as defragmentation sees it. An allocator cannot give a page back to the system
// while one piece in it is in use, and only the owner of that piece can move it.
#pragma once

#include <cstddef>

namespace coterie {

class Heap {
 public:
  // Fresh memory of the same size, if moving `piece` there helps to empty a page; otherwise nullptr.
  // It is freed like memory from std::malloc. REQUIRES: `piece` is the start of an allocation
  virtual void* better_place(const void* piece, size_t bytes) = 0;
  // Frees a piece whose content has just moved to its better place.
  virtual void vacate(void* piece) = 0;

 protected:
  ~Heap() = default;
};

}  // namespace coterie
