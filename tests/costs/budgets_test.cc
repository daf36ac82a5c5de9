// Counts what operations cost in a simulated cluster, and compares that with budgets.tsv, from which the
// tables of docs/internals/costs.md are written. COTERIE_REWRITE=1 records new operations and counts that
// have fallen. It records a rise only together with COTERIE_REASON="why it is needed".
#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "tests/costs/budget_table.h"

namespace coterie::costs {
namespace {

constexpr const char *table_path = "tests/costs/budgets.tsv",
                     *page_path = "docs/internals/costs.md";

void bring_up_to_date(Budget& budget, const Counts& counts) {
  const char* reason = std::getenv("COTERIE_REASON");
  for (size_t kind = 0; kind < counts.size(); ++kind) {
    const Change change = change_of(kind, budget.today[kind], counts[kind]);
    if (change == Change::risen && (reason == nullptr || *reason == '\0')) {
      ADD_FAILURE() << fmt::format(
          "{}, {}: {} is {}, and its budget is {}. If that cannot be avoided, run with "
          "COTERIE_REWRITE=1 COTERIE_REASON='why'",
          budget.setting, budget.operation, count_names[kind], counts[kind], budget.today[kind]);
    } else if (change != Change::none) {
      budget.today[kind] = as_recorded(kind, counts[kind]);
      if (change == Change::risen) budget.reason = reason;
    }
  }
}

TEST(Budgets, Hold) {
  const std::vector<Budget> recorded = read_budgets(file_text(source_path(table_path)));
  std::vector<Budget> budgets;
  for (const Setting& setting : settings) {
    for (const Measured& one : measure_operations(setting)) {
      EXPECT_EQ(one.error, "") << setting.name << ", " << one.operation;
      const auto found = std::ranges::find_if(recorded, [&](const Budget& budget) {
        return budget.setting == setting.name && budget.operation == one.operation;
      });
      if (found != recorded.end()) {
        bring_up_to_date(budgets.emplace_back(*found), one.counts);
        continue;
      }
      Budget& added = budgets.emplace_back(Budget{std::string(setting.name), one.operation});
      for (size_t kind = 0; kind < one.counts.size(); ++kind)
        added.today[kind] = as_recorded(kind, one.counts[kind]);
    }
  }
  expect_golden(table_path, write_budgets(budgets));
}

// The page's tables are those of the settings, in order. Its text is edited in the page.
TEST(Budgets, AreInTheManual) {
  const std::vector<Budget> budgets = read_budgets(file_text(source_path(table_path)));
  std::string page = file_text(source_path(page_path));
  size_t at = 0;
  for (const Setting& setting : settings) {
    at = page.find("| | round trips", at);
    ASSERT_NE(at, std::string::npos) << setting.name;
    const std::string table = budgets_in_markdown(budgets, setting.name);
    page.replace(at, page.find("\n\n", at) + 1 - at, table);
    at += table.size();
  }
  expect_golden(page_path, page);
}

}  // namespace
}  // namespace coterie::costs
