// What a DiskBudget believes while the free space cannot be measured.
#include "coterie/server/node/snapshots/disk_budget.h"

#include <gtest/gtest.h>

namespace coterie::node {
namespace {

TEST(DiskBudget, StoredValuesCountWhileOneSnapshotFollowsAnother) {
  constexpr uint64_t mib = 1u << 20;
  DiskBudget budget(16 * mib, {mib, mib});
  const Instant now{0};
  uint64_t stored = 0;
  for (; stored < 200 * mib; stored += mib) {
    budget.observe_values(stored, 20 * mib);
    budget.observe({16 * mib, 200 * mib - stored, 32 * mib, false}, mib, now);
    if (budget.is_outgrown()) break;
    budget.begun();
    budget.made(mib, now + seconds(1));
  }
  EXPECT_EQ(stored / mib,
            155u);  // the next snapshot, the reserve and the spared bytes need the rest
}

}  // namespace
}  // namespace coterie::node
