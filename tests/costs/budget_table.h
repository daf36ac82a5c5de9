// The table in budgets.tsv. A line has a setting, an operation, six counts, and the reason for the last
// rise of one of them. A count is written as `today` or as `today>goal`.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/costs/operations.h"

namespace coterie::costs {

struct Budget {
  std::string setting, operation;
  Counts today = {};
  std::array<std::optional<double>, count_names.size()> goals = {};
  std::string reason = {};
};

std::vector<Budget> read_budgets(const std::string& text);
std::string write_budgets(const std::vector<Budget>& budgets);
// The setting's table for the manual, in Markdown.
std::string budgets_in_markdown(const std::vector<Budget>& budgets, std::string_view setting);

enum class Change : uint8_t { none, fallen, risen };
// Bytes may differ a little, so that a longer name or another library does not count.
Change change_of(size_t kind, double recorded, double measured);
double as_recorded(size_t kind, double measured);  // bytes are rounded to two digits

}  // namespace coterie::costs
