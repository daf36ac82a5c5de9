// The planted bugs of drains, of the preferred zone and of reads with bounds, which only a plan with
// zones can show.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

// The runs are short, and have no faults but those of `lines`, which are lines of a scenario.
std::string found_with_zones(const std::string& mutant, const std::string& lines = "") {
  return how_found_in(mutant, "sites yes\nduration 2s\nfreeze no\nclient 0 strings\n" + lines);
}

TEST(ZonesMutants, OfTheStalenessBound) {
  const std::string distant_third =
      "at 10ms late node 1 peer 3 amount 40 for 2000ms\n"
      "at 10ms late node 2 peer 3 amount 40 for 2000ms\n";
  EXPECT_THAT(found_with_zones("staleness-counted-from-answer", distant_third),
              HasSubstr("MAXSTALE"));
  // Read indexes then overtake the entries.
  EXPECT_THAT(found_with_zones("staleness-ignores-applying",
                               "knob in-flight-messages 1\nknob append-bytes 64\n" + distant_third),
              HasSubstr("for a counter that had reached"));
}

TEST(ZonesMutants, OfReadTokens) {
  EXPECT_THAT(found_with_zones("read-token-one-short"), HasSubstr("AFTER"));
}

TEST(ZonesMutants, OfDrains) {
  EXPECT_THAT(found_with_zones("drained-leader-stays"), HasSubstr("goes on leading"));
  EXPECT_THAT(found_with_zones("drained-node-stands-first"), HasSubstr("is elected first"));
  EXPECT_THAT(found_with_zones("drain-keeps-clients"), HasSubstr("keeps a blocked client"));
  EXPECT_THAT(found_with_zones("drain-drops-replies"), HasSubstr("before its reply"));
}

TEST(ZonesMutants, OfThePreferredZone) {
  EXPECT_THAT(found_with_zones("preferred-zone-ignored"), HasSubstr("to the preferred zone"));
  EXPECT_THAT(found_with_zones("preferred-zone-leads-at-once"), HasSubstr("only just come back"));
}

}  // namespace
}  // namespace coterie::trial
