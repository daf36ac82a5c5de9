// The planted bugs of search that the simulator finds. The others are in tiering_bugs.cmake.

#include <gtest/gtest.h>

#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

bool is_found_with(const std::string& bug, uint32_t shards, bool defers = false) {
  const PlanOptions options{
      .duration = seconds(3), .search = true, .defers_indexing = defers, .shards = shards};
  return !how_found("search-" + bug, 300, options).empty();
}

class SearchMutants : public ::testing::TestWithParam<std::string> {};
TEST_P(SearchMutants, IsFound) { EXPECT_TRUE(is_found_with(GetParam(), 0)); }
INSTANTIATE_TEST_SUITE_P(All, SearchMutants,
                         ::testing::Values("bounds-by-nearest", "filter-forgets-layers",
                                           "ignores-backlog", "keeps-old-frequency",
                                           "keeps-old-number", "keeps-overwritten-key",
                                           "trusts-sketch", "union-drops-negation"));

class DeferralMutants : public ::testing::TestWithParam<std::string> {};
TEST_P(DeferralMutants, IsFound) { EXPECT_TRUE(is_found_with(GetParam(), 0, true)); }
INSTANTIATE_TEST_SUITE_P(All, DeferralMutants,
                         ::testing::Values("deferred-slot-keeps-documents", "defers-nothing",
                                           "forgets-deferred-slot"));

class ShardedSearchMutants : public ::testing::TestWithParam<std::string> {};
TEST_P(ShardedSearchMutants, IsFound) { EXPECT_TRUE(is_found_with(GetParam(), 3)); }
INSTANTIATE_TEST_SUITE_P(All, ShardedSearchMutants,
                         ::testing::Values("ignores-added-fields", "misses-arriving-slots",
                                           "scores-by-one-group", "sum-of-last-group",
                                           "ties-by-group"));

}  // namespace
}  // namespace coterie::trial
