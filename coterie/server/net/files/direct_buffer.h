// Memory for writes that pass the page cache by (O_DIRECT): aligned, and one huge page where the
// kernel has one, so that the device gets a write in one piece.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include <sys/mman.h>

namespace coterie::world {

inline constexpr size_t direct_buffer_bytes = size_t{2} << 20;

// A thread that sets this writes through the page cache, and so never gets such a buffer.
inline constinit thread_local bool avoids_direct_buffer = false;

// The calling thread's. It lives as long as the thread.
inline std::span<char> direct_buffer() {
  struct alignas(direct_buffer_bytes) Page {
    char bytes[direct_buffer_bytes];
  };
  thread_local const std::unique_ptr<Page> page = [] {
    auto untouched = std::make_unique_for_overwrite<Page>();
    ::madvise(untouched->bytes, direct_buffer_bytes, MADV_HUGEPAGE);
    return untouched;
  }();
  return page->bytes;
}

}  // namespace coterie::world
