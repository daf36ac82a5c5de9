// The planted bugs of the scheduler of `coterie mapreduce`.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/data/mapreduce/schedules_for_test.h"

namespace coterie::map_reduce::testing {
namespace {

TEST(MapReduceMutants, AreAllFound) {
  std::vector<std::string> tried;
  for (const Schedule& schedule : schedules) {
    ASSERT_TRUE(choose_mutant(schedule.mutant));
    EXPECT_FALSE(schedule.run()) << schedule.mutant;
    tried.emplace_back(schedule.mutant);
  }
  choose_mutant("");
  std::vector<std::string> planted = all_mutants();
  std::erase_if(planted, [](const std::string& name) { return !name.starts_with("mapreduce-"); });
  EXPECT_EQ(tried, planted);
}

}  // namespace
}  // namespace coterie::map_reduce::testing
