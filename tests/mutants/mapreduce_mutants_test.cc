// The planted bugs of the scheduler of `coterie mapreduce`.
#include <gtest/gtest.h>

#include "coterie/data/mapreduce/schedules_for_test.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::map_reduce::testing {
namespace {

TEST(MapReduceMutants, AreAllFound) { expect_schedules_find_all(schedules, "mapreduce-"); }

}  // namespace
}  // namespace coterie::map_reduce::testing
