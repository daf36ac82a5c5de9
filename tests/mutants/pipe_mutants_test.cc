// The planted bugs of pipes, each against the schedule that passes without it.
#include <gtest/gtest.h>

#include "coterie/data/pipe/schedules_for_test.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::pipe::fakes {
namespace {

TEST(PipeMutants, AreAllFound) { expect_schedules_find_all(schedules, "pipe-"); }

}  // namespace
}  // namespace coterie::pipe::fakes
