// See line_numbers.h.
#include "coterie/tools/checker/line_numbers.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::checker {

void LineNumbers::add(size_t operation, uint64_t line) {
  const bool follows =
      !steps_.empty() && line - steps_.back().line == operation - steps_.back().operation;
  if (!follows) steps_.push_back({operation, line});
}

std::string LineNumbers::of(size_t operation) const {
  const auto after = std::ranges::upper_bound(steps_, operation, {}, &Step::operation);
  if (after == steps_.begin()) return fmt::format("operation {}", operation);
  const Step& step = *(after - 1);
  return fmt::format("line {}", step.line + (operation - step.operation));
}

}  // namespace coterie::checker
