// The planted bugs of pipes, each against the schedule that passes without it.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/data/pipe/schedules_for_test.h"

namespace coterie::pipe::fakes {
namespace {

TEST(PipeMutants, AreAllFound) {
  std::vector<std::string> tried;
  for (const Schedule& schedule : schedules) {
    ASSERT_TRUE(choose_mutant(schedule.mutant));
    EXPECT_FALSE(schedule.run()) << schedule.mutant;
    tried.emplace_back(schedule.mutant);
  }
  choose_mutant("");
  std::vector<std::string> planted = all_mutants();
  std::erase_if(planted, [](const std::string& name) { return !name.starts_with("pipe-"); });
  EXPECT_EQ(tried, planted);
}

}  // namespace
}  // namespace coterie::pipe::fakes
