// The planted bugs of tiering and of increments that the simulator finds. Unit tests find the others (tiering_bugs.cmake).

#include <gtest/gtest.h>

#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

class TieringMutants : public ::testing::TestWithParam<std::string> {};

TEST_P(TieringMutants, IsFound) {
  use_cryptography(encryption::openssl_cryptography());
  const PlanOptions options{
      .duration = seconds(3), .encryption = GetParam() == "values-keep-old-key", .tiering = true};
  const std::string prefix = GetParam().starts_with("increment") ? "" : "tiering-";
  EXPECT_NE(how_found(prefix + GetParam(), 300, options), "");
}

INSTANTIATE_TEST_SUITE_P(
    All, TieringMutants,
    ::testing::Values("cache-never-trimmed", "changes-digest", "checkpoint-keeps-nothing",
                      "checkpoint-without-deadlines", "never-repairs", "never-scrubs",
                      "leaf-ends-early", "leaf-loses-last-element", "checkpoint-keeps-no-leaves",
                      "trim-keeps-sums", "transfer-without-values", "value-not-checked",
                      "values-keep-old-key", "increment-hides-only-next-part",
                      "increment-keeps-no-values", "increment-loses-its-base",
                      "increment-misses-deletion", "increment-misses-edit"));

}  // namespace
}  // namespace coterie::trial
