// The planted bugs of a witness, each with the check that must notice it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

std::string found_with_witness(const std::string& mutant, uint32_t restricted = 0) {
  const PlanOptions options{.restricted = restricted, .duration = seconds(5), .witness = true};
  return how_found("witness-" + mutant, 100, options);
}

TEST(WitnessMutants, TheOnlyOtherCopyIsDropped) {
  EXPECT_THAT(found_with_witness("compacts-at-commit"), HasSubstr("has given up entry"));
  EXPECT_THAT(found_with_witness("forgets-absent-node"), HasSubstr("has given up entry"));
}

TEST(WitnessMutants, TheOnlyCopyIsNotPassedOn) {
  EXPECT_THAT(found_with_witness("never-stands"), HasSubstr("nobody leads"));
  EXPECT_THAT(found_with_witness("keeps-leading"), HasSubstr("node 3: leader"));
}

TEST(WitnessMutants, ItsStateIsWrong) {
  EXPECT_THAT(found_with_witness("executes-entries"), HasSubstr("holds data"));
  EXPECT_THAT(found_with_witness("keeps-first-rules", 4), HasSubstr("current users"));
}

}  // namespace
}  // namespace coterie::trial
