// The planted bugs of backups. No drawn plan takes a backup, so the schedules that pass in
// coterie/operate/backup/backup_test.cc look for them.
#include <gtest/gtest.h>

#include "coterie/operate/backup/schedules_for_test.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::backup::testing {
namespace {

TEST(BackupMutants, AreAllFound) { expect_schedules_find_all(schedules, "backup-"); }

}  // namespace
}  // namespace coterie::backup::testing
