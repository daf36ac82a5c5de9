#include "coterie/server/serve/memory/process_memory.h"

#include <cstring>
#include <memory>

#include <gtest/gtest.h>

namespace coterie::server {
namespace {

TEST(ProcessMemory, FollowsWhatIsAllocatedAndRemembersThePeak) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "sanitizers hold on to freed memory";
#endif
  constexpr size_t bytes = 64u << 20;
  ProcessMemory memory;
  const node::MemoryUse before = memory.use();
  EXPECT_GT(before.allocated_bytes, 0u);
  EXPECT_GT(before.resident_bytes, 0u);
  EXPECT_GT(before.machine_bytes, before.resident_bytes);
  auto block = std::make_unique<char[]>(bytes);
  std::memset(block.get(), 1, bytes);
  memory.sample(Instant{} + seconds(1));
  EXPECT_GE(memory.use().allocated_bytes, before.allocated_bytes + bytes / 2);
  EXPECT_GE(memory.use().resident_bytes, before.resident_bytes + bytes / 2);
  block.reset();
  const node::MemoryUse after = memory.use();
  EXPECT_LT(after.allocated_bytes, before.allocated_bytes + bytes / 2);
  EXPECT_GE(after.allocated_peak_bytes, before.allocated_bytes + bytes / 2);
}

}  // namespace
}  // namespace coterie::server
