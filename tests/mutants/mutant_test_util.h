// What the tests of planted bugs share.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/mutant.h"

namespace coterie {

// No bug that a test has chosen outlasts it.
class MutantTest : public ::testing::Test {
 protected:
  ~MutantTest() override { choose_mutant(""); }
};

inline std::string test_name_of(std::string mutant) {
  std::ranges::replace(mutant, '-', '_');
  return mutant;
}

inline std::vector<std::string> mutants_named(std::string_view prefix) {
  std::vector<std::string> names = all_mutants();
  std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
  return names;
}

// Each bug with this prefix has a schedule, in the order of their names, and makes it fail.
void expect_schedules_find_all(const auto& schedules, std::string_view prefix) {
  std::vector<std::string> tried;
  for (const auto& schedule : schedules) {
    ASSERT_TRUE(choose_mutant(schedule.mutant));
    EXPECT_FALSE(schedule.run()) << schedule.mutant;
    tried.emplace_back(schedule.mutant);
  }
  choose_mutant("");
  EXPECT_EQ(tried, mutants_named(prefix));
}

}  // namespace coterie
