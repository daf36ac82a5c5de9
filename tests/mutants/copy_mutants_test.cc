// The planted bugs of frozen copies and of loading a snapshot, which show only while memory is short.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

std::string found_under_pressure(const std::string& mutant, PlanOptions options = {}) {
  options.governor = true;
  options.duration = seconds(5);
  return how_found(mutant, 150, options);
}

TEST(CopyMutants, WritesOutrunASnapshot) {
  EXPECT_THAT(found_under_pressure("copy-outrun-by-writes"),
              ::testing::HasSubstr("does not wait for its snapshot"));
}

TEST(CopyMutants, AViewOutlivesThePressure) {
  EXPECT_THAT(found_under_pressure("copy-of-view-outlives-pressure", {.feeds = 3}),
              ::testing::HasSubstr("keeps old values for a view"));
}

TEST(CopyMutants, ASnapshotIsCheckedButNotLoaded) {
  EXPECT_NE(found_under_pressure("copy-checked-but-not-loaded"), "");
}

}  // namespace
}  // namespace coterie::trial
