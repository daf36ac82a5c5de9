// See heap.h.
#include "coterie/server/script/heap.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>

#include <sys/mman.h>

#include "coterie/base/assert.h"
#include "coterie/server/script/interpreter.h"

namespace coterie::script {

namespace {

constexpr size_t range_bytes = Limits::heap_bytes_max;
constexpr size_t kept_bytes = 2u << 20;  // stay resident between runs

struct SizeClass {
  size_t number;
  size_t bytes;
};

// Multiples of 16 up to 128, then four sizes for each doubling. REQUIRES: bytes > 0
constexpr SizeClass size_class(size_t bytes) {
  const size_t shift = std::max<size_t>(std::bit_width(bytes - 1), 7) - 3;
  const size_t units = (bytes - 1) >> shift;
  return {(shift - 4) * 4 + units, (units + 1) << shift};
}

// Only addresses are reserved: a page takes memory when it is first written.
void* map_near(void* wanted, size_t bytes) {
  return mmap(wanted, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
              -1, 0);
}

// A replica cannot answer with an error where the others go on.
[[noreturn]] void end_for_lack_of_memory() {
  assertion_failed("out of memory for a script: raise this node's limits (ulimit -v and -d)",
                   __FILE__, __LINE__);
}

// Aligned places are asked for one after the other, since reserving 4 GiB to find one would fail
// under `ulimit -v`.
void* map_aligned_start() {
  constexpr size_t alignment = size_t{1} << 32;
  for (uintptr_t wanted = alignment; wanted < uintptr_t{1} << 47; wanted += alignment) {
    void* const mapped = map_near(reinterpret_cast<void*>(wanted), kept_bytes);
    if (mapped == MAP_FAILED) break;
    if (Heap::offset_of(mapped) == 0) return mapped;
    munmap(mapped, kept_bytes);
  }
  end_for_lack_of_memory();
}

}  // namespace

Heap::Heap()
    : books_(new (map_aligned_start()) Books),
      reserved_bytes_(kept_bytes),
      mapped_bytes_(kept_bytes) {
  static_assert(size_class(range_bytes).number < Books().first_free.size());
}

Heap::~Heap() { munmap(books_, mapped_bytes_); }

bool Heap::map_up_to(size_t bytes) {
  if (bytes <= mapped_bytes_) return true;
  const size_t more = (bytes - mapped_bytes_ + kept_bytes - 1) / kept_bytes * kept_bytes;
  void* const mapped = map_near(start() + mapped_bytes_, more);
  if (mapped == start() + mapped_bytes_) {
    mapped_bytes_ += more;
    return true;
  }
  if (mapped != MAP_FAILED) munmap(mapped, more);
  return false;
}

void Heap::extend_to(size_t bytes) {
  if (bytes > mapped_bytes_ && !map_up_to(bytes)) end_for_lack_of_memory();
}

bool Heap::reserve(size_t bytes) {
  if (!map_up_to(bytes)) return false;
  reserved_bytes_ = mapped_bytes_;
  return true;
}

void* Heap::resize(void* block, size_t old_bytes, size_t new_bytes, size_t bytes_max) {
  if (new_bytes > bytes_max) return nullptr;
  void* moved = nullptr;
  if (new_bytes > 0) {
    if (block != nullptr && size_class(old_bytes).number == size_class(new_bytes).number)
      return block;
    moved = take(new_bytes, bytes_max);
    if (moved == nullptr || block == nullptr) return moved;
    std::memcpy(moved, block, std::min(old_bytes, new_bytes));
  }
  if (block != nullptr && !is_permanent(block)) give_back(block, old_bytes);
  return moved;
}

void* Heap::take(size_t bytes, size_t bytes_max) {
  const SizeClass size = size_class(bytes);
  if (uint32_t& first = books_->first_free[size.number]; first != 0) {
    char* const block = start() + first;
    std::memcpy(&first, block, sizeof first);
    return block;
  }
  if (used_bytes() + size.bytes > bytes_max) return nullptr;
  extend_to(used_bytes() + size.bytes);
  char* const block = start() + used_bytes();
  books_->used_bytes += static_cast<uint32_t>(size.bytes);
  return std::memset(block, 0, size.bytes);  // it holds what earlier runs have left
}

void Heap::give_back(void* block, size_t bytes) {
  uint32_t& first = books_->first_free[size_class(bytes).number];
  std::memcpy(block, &first, sizeof first);
  first = offset_of(block);
}

void Heap::make_permanent() {
  books_->permanent_bytes = books_->used_bytes;
  books_->first_free = {};
}

void Heap::restore(const Image& image) {
  extend_to(image.size());
  std::memcpy(start(), image.data(), image.size());
}

void Heap::restore(const Image& image, const std::vector<Range>& parts) {
  for (const auto& [begin, end] : parts) std::memcpy(start() + begin, &image[begin], end - begin);
}

void Heap::restore_pointers(const Image& image, const std::vector<uint32_t>& offsets) {
  char* const to = start();
  const char* const from = image.data();
  for (const uint32_t offset : offsets) std::memcpy(to + offset, from + offset, sizeof(void*));
}

Heap::Range Heap::range_of(const void* block, size_t bytes) {
  return {offset_of(block), offset_of(block) + static_cast<uint32_t>(size_class(bytes).bytes)};
}

void Heap::release() {
  if (used_bytes() <= kept_bytes) return;
  madvise(start() + kept_bytes, used_bytes() - kept_bytes, MADV_DONTNEED);
  books_->used_bytes = kept_bytes;
  if (mapped_bytes_ > reserved_bytes_)
    munmap(start() + reserved_bytes_, mapped_bytes_ - reserved_bytes_);
  mapped_bytes_ = reserved_bytes_;
}

}  // namespace coterie::script
