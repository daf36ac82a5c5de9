// The planted bugs of backups. No drawn plan takes a backup, so the schedules that pass in
// coterie/operate/backup/backup_test.cc look for them.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/operate/backup/schedules_for_test.h"

namespace coterie::backup::testing {
namespace {

TEST(BackupMutants, AreAllFound) {
  std::vector<std::string> tried;
  for (const Schedule& schedule : schedules) {
    ASSERT_TRUE(choose_mutant(schedule.mutant));
    EXPECT_FALSE(schedule.run()) << schedule.mutant;
    tried.emplace_back(schedule.mutant);
  }
  choose_mutant("");
  std::vector<std::string> planted = all_mutants();
  std::erase_if(planted, [](const std::string& name) { return !name.starts_with("backup-"); });
  EXPECT_EQ(tried, planted);
}

}  // namespace
}  // namespace coterie::backup::testing
