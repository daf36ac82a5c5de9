// What the budget for rewrites counts. tests/blocks has the costs of large collections.
#include "coterie/server/state/rewrite_budget.h"

#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

TEST(RewriteBudget, CountsAHyperLogLogThatAReadMayChange) {
  SessionDriver log;
  log.run({"PFADD", "h", "a"});
  log.run({"PFDEBUG", "TODENSE", "h"});
  const auto is_admitted = [&](const LogDriver::Words& words) {
    const std::string request = encoded(words);
    return RewriteBudget(1'000).admits(log.state.data(), CommandView::trusted(request));
  };
  EXPECT_FALSE(is_admitted({"PFCOUNT", "h"}));
  EXPECT_FALSE(is_admitted({"PFDEBUG", "GETREG", "h"}));
  EXPECT_TRUE(is_admitted({"PFCOUNT", "other", "h"}));
  EXPECT_TRUE(is_admitted({"GET", "h"}));
}

}  // namespace
}  // namespace coterie::state
