// The server's hooks in the real jemalloc.
#include <array>
#include <cstdlib>
#include <thread>

#include <gtest/gtest.h>

#include "coterie/server/serve/memory/process_allocator.h"

namespace coterie::server {
namespace {

// Like the thread that removes a file. jemalloc joins the neighbouring runs while it holds a lock, and
// this thread has no cache yet. A deadlock shows as the test's timeout.
TEST(ProcessAllocator, AThreadThatHasNeverAllocatedCanFreeLargePieces) {
  constexpr size_t piece_bytes = 1 << 20;
  ProcessAllocator allocator(0);
  std::array<void*, 16> pieces{};
  for (void*& piece : pieces) piece = std::malloc(piece_bytes);
  const uint64_t before = allocator.measure().allocated;
  ASSERT_GE(before, pieces.size() * piece_bytes);

  std::thread([&] {
    for (void* piece : pieces) std::free(piece);
  }).join();

  EXPECT_LT(allocator.measure().allocated, before - (pieces.size() - 1) * piece_bytes);
}

}  // namespace
}  // namespace coterie::server
