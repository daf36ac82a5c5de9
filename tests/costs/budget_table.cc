// See budget_table.h.
#include "tests/costs/budget_table.h"

#include <algorithm>
#include <cmath>
#include <sstream>

#include <fmt/format.h>

namespace coterie::costs {

namespace {

constexpr size_t first_in_bytes = 2, memory = 5;

std::string shown(size_t kind, double count) {
  if (kind < first_in_bytes || count == 0) return fmt::format("{}", count);
  if (count < 1e3) return fmt::format("{} B", count);
  return count < 1e6 ? fmt::format("{} kB", count / 1e3) : fmt::format("{} MB", count / 1e6);
}

}  // namespace

std::vector<Budget> read_budgets(const std::string& text) {
  std::vector<Budget> budgets;
  std::istringstream lines(text);
  std::string line;
  std::getline(lines, line);  // the heading
  while (std::getline(lines, line)) {
    std::istringstream cells(line);
    const auto next = [&] {
      std::string cell;
      std::getline(cells, cell, '\t');
      return cell;
    };
    Budget& budget = budgets.emplace_back(Budget{next(), next()});
    for (size_t kind = 0; kind < count_names.size(); ++kind) {
      const std::string cell = next();
      budget.today[kind] = std::stod(cell);
      if (const size_t at = cell.find('>'); at != std::string::npos)
        budget.goals[kind] = std::stod(cell.substr(at + 1));
    }
    budget.reason = next();
  }
  return budgets;
}

std::string write_budgets(const std::vector<Budget>& budgets) {
  std::string text = fmt::format("setting\toperation\t{}\treason\n", fmt::join(count_names, "\t"));
  for (const Budget& budget : budgets) {
    text += budget.setting + '\t' + budget.operation;
    for (size_t kind = 0; kind < count_names.size(); ++kind) {
      text += fmt::format("\t{}", budget.today[kind]);
      if (const auto& goal = budget.goals[kind]) text += fmt::format(">{}", *goal);
    }
    text += budget.reason.empty() ? "\n" : '\t' + budget.reason + '\n';
  }
  return text;
}

std::string budgets_in_markdown(const std::vector<Budget>& budgets, std::string_view setting) {
  std::string text =
      fmt::format("| | {} |\n|---|---:|---:|---:|---:|---:|---:|\n", fmt::join(count_names, " | "));
  for (const Budget& budget : budgets) {
    if (budget.setting != setting) continue;
    text += "| " + budget.operation;
    for (size_t kind = 0; kind < count_names.size(); ++kind) {
      text += " | " + shown(kind, budget.today[kind]);
      if (const auto& goal = budget.goals[kind]; goal && *goal < budget.today[kind])
        text += fmt::format(" ({})", shown(kind, *goal));
    }
    text += " |\n";
  }
  return text;
}

Change change_of(size_t kind, double recorded, double measured) {
  double slack = kind == memory ? std::max(recorded / 4, 20e3) : std::max(recorded / 10, 100.0);
  // A long exchange depends on the order in which its messages happen to arrive.
  if (kind < first_in_bytes) slack = std::floor(recorded / 10);
  if (measured > recorded + slack) return Change::risen;
  return measured < recorded - 2 * slack ? Change::fallen : Change::none;
}

double as_recorded(size_t kind, double measured) {
  if (kind < first_in_bytes || measured < 100) return measured;
  const double unit = std::pow(10, std::floor(std::log10(measured)) - 1);
  return std::round(measured / unit) * unit;
}

}  // namespace coterie::costs
