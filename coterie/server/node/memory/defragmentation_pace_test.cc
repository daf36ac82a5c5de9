// The two rules of the governor that need no node: the marks of pressure, and the pace of passes.
#include "coterie/server/node/memory/defragmentation_pace.h"

#include <gtest/gtest.h>

namespace coterie::node {
namespace {

TEST(PressureGauge, RisesAtItsMarksAndFallsANotchBelowThem) {
  using enum MemoryPressure;
  PressureGauge gauge(1u << 30);
  const std::pair<uint64_t, MemoryPressure> steps[] = {
      {847, none}, {848, high}, {830, high}, {935, high},       {936, critical}, {920, critical},
      {910, high}, {820, none}, {840, none}, {2'000, critical}, {0, none}};
  for (const auto& [mebibytes, pressure] : steps)
    EXPECT_EQ(gauge.observe(mebibytes << 20), pressure) << mebibytes;
}

class PaceOfPasses : public ::testing::Test {
 protected:
  void observe(uint64_t allocated_mib, uint64_t scattered_mib) {
    use = {(allocated_mib + scattered_mib) << 20, allocated_mib << 20, scattered_mib << 20, 0};
    gauge.observe(use.taken);
    pace.observe(use, gauge, now);
  }
  size_t step() { return pace.take_step(gauge.pressure(), now); }

  PressureGauge gauge{1u << 30};
  DefragmentationPace pace;
  HeapUse use;
  Instant now{0};
};

TEST_F(PaceOfPasses, TakesOneShortStepInEachMillisecondOnceATenthIsScattered) {
  observe(400, 39);
  EXPECT_EQ(step(), 0u);
  observe(400, 41);
  EXPECT_EQ(step(), DefragmentationPace::usual_pieces);
  EXPECT_EQ(step(), 0u);
  now = now + milliseconds(1);
  EXPECT_EQ(step(), DefragmentationPace::usual_pieces);
  observe(40, 401);
  now = now + milliseconds(1);
  EXPECT_EQ(step(), 50u);
}

TEST_F(PaceOfPasses, GetsThroughAllPiecesBeforeAGrowingProcessIsCriticallyShort) {
  uint64_t pieces = 0;
  for (uint64_t allocated = 70; allocated < 300; allocated += 4) {
    observe(allocated, 630);
    ASSERT_NE(gauge.pressure(), MemoryPressure::critical);
    while (const size_t more = step()) pieces += more;
  }
  EXPECT_GT(pieces, use.allocated / 128);
}

TEST_F(PaceOfPasses, WaitsEverLongerAfterPassesInVainUnlessMoreIsScattered) {
  int passes = 0;
  for (; now < Instant{0} + seconds(100); now = now + seconds(1)) {
    observe(100, 100);
    if (!pace.in_pass()) continue;
    ++passes;
    pace.end_pass(use, now);
  }
  EXPECT_EQ(passes, 6);  // after 0, 2, 6, 14, 30 and 62 seconds
  observe(80, 120);
  EXPECT_TRUE(pace.in_pass());
}

}  // namespace
}  // namespace coterie::node
