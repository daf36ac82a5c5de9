// A log that begins with a small segment.
#include "coterie/server/log/log_test_util.h"

namespace coterie::store::testing {
namespace {

TEST(LogGrowth, SegmentsDoubleUpToTheUsualSize) {
  sim::SimDisk disk(1);
  OpenedLog opened(disk, {.segment_bytes = 128u << 10, .first_segment_bytes_max = 16u << 10});
  opened.found(identity_of(1));
  opened.write(HardState{Term(1), {}, false}, {});
  for (int i = 0; i < 60; ++i) {
    opened.append(1, std::string(3'000, 'x'));
    opened.run_until_idle();
  }
  std::vector<size_t> sizes_kib;
  for (const std::string& name : disk.names()) {
    if (segment_sequence(name)) sizes_kib.push_back(disk.content(name).size() >> 10);
  }
  EXPECT_EQ(sizes_kib, (std::vector<size_t>{16, 16, 32, 64, 128, 128}));
}

}  // namespace
}  // namespace coterie::store::testing
