// The labs have no copy of the algorithms that they show: one line changed in the production Raft,
// or in the state machine, and a lab that holds otherwise fails.
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/labs/all.h"

namespace coterie::labs {
namespace {

struct Case {
  std::string_view lab, mutant, row;  // the row that is not ok then
};

class LabsMutants : public testing::TestWithParam<Case> {
 protected:
  void TearDown() override { choose_mutant(""); }
  static bool holds(const lab::Lab& lab, std::string_view row) {
    lab::Setup setup = standard_setup(lab);
    setup.story = false;
    return execute(lab, setup).row(row).ok();
  }
};

TEST_P(LabsMutants, ABugInTheServerIsSeenInTheLab) {
  const lab::Lab* lab = find(GetParam().lab);
  ASSERT_NE(lab, nullptr);
  EXPECT_TRUE(holds(*lab, GetParam().row));
  ASSERT_TRUE(choose_mutant(GetParam().mutant));
  EXPECT_FALSE(holds(*lab, GetParam().row));
}

INSTANTIATE_TEST_SUITE_P(
    Bugs, LabsMutants,
    testing::Values(Case{"geo", "quorum-one-short", "a write waits for a majority, at the leader"},
                    Case{"elections", "quorum-one-short", "leaders while the network is cut: Raft"},
                    Case{"locks", "fence-takes-stale-token",
                         "... where the account asks for the token"},
                    Case{"locks", "delifeq-any-owner", "... when it asks whose the lock is"}),
    [](const auto& one) {
      std::string name = std::string(one.param.lab) + "_" + std::string(one.param.mutant);
      for (char& c : name) c = c == '-' ? '_' : c;
      return name;
    });

}  // namespace
}  // namespace coterie::labs
