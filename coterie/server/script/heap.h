// All memory of the interpreter: one range of addresses, given out from its start, with a free list
// for each size class (segregated storage; Wilson et al. 1995, "Dynamic Storage Allocation",
// section 3.6). So the whole state of Lua is a prefix of the range, which an Image copies.
//
// The range begins at a multiple of 2^32. Lua hashes tables and functions by the low 32 bits of
// their addresses: with equal requests, these are equal in every process.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::script {

class Heap {
 public:
  using Image = std::vector<char>;  // valid for the Heap that made it
  struct Range {
    uint32_t begin = 0, end = 0;
  };

  Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;
  ~Heap();

  // Keeps so many bytes of the range mapped from now on. False: the system refuses. Beyond them the
  // range is mapped while it is used, and the process ends if the system refuses that.
  // REQUIRES: bytes <= Limits::heap_bytes_max
  bool reserve(size_t bytes);

  // As realloc; a new size of 0 frees. nullptr for another size: more than `bytes_max` would be
  // used. REQUIRES: bytes_max <= Limits::heap_bytes_max
  void* resize(void* block, size_t old_bytes, size_t new_bytes, size_t bytes_max);
  size_t used_bytes() const { return books_->used_bytes; }  // free blocks included

  // What has been given out so far is permanent: its place is never given out again.
  void make_permanent();
  bool is_permanent(const void* block) const { return offset_of(block) < books_->permanent_bytes; }

  Image image() const { return {start(), start() + used_bytes()}; }
  void restore(const Image& image);
  void restore(const Image& image,
               const std::vector<Range>& parts);  // REQUIRES: the rest is unchanged
  void restore_pointers(const Image& image, const std::vector<uint32_t>& offsets);
  // Gives the pages of a large heap back to the system. Only restore() may follow.
  void release();

  static uint32_t offset_of(const void* block) {
    return static_cast<uint32_t>(reinterpret_cast<uintptr_t>(block));
  }
  static Range range_of(const void* block, size_t bytes);  // with the rest of its size class

 private:
  // At the start of the range, so a part of every image.
  struct alignas(16) Books {
    uint32_t used_bytes = sizeof(Books);
    uint32_t permanent_bytes = 0;
    std::array<uint32_t, 96> first_free = {};  // by size class; a free block names the next
  };

  char* start() const { return reinterpret_cast<char*>(books_); }
  bool map_up_to(size_t bytes);
  void extend_to(size_t bytes);
  void* take(size_t bytes, size_t bytes_max);
  void give_back(void* block, size_t bytes);

  Books* books_;
  size_t reserved_bytes_;
  size_t mapped_bytes_;
};

}  // namespace coterie::script
