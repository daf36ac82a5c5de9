// See verdict.h.
#include "coterie/course/lab_runner/verdict.h"

#include <fmt/format.h>

namespace coterie::lab {

bool is_break_unnoticed(const Setup& setup, const Outcome& outcome) {
  return !setup.broken.empty() && outcome.ok();
}

std::string failures_text(const std::vector<Row>& rows) {
  std::string text;
  const auto add = [&](Row::Group group, const char* things, const char* one, const char* many) {
    size_t all = 0, failed = 0;
    for (const Row& row : rows) {
      if (row.group() != group || row.claim == Row::Claim::none) continue;
      all += 1;
      failed += row.ok() ? 0 : 1;
    }
    if (failed == 0) return;
    text += fmt::format("{}{} of {} {}{} {}", text.empty() ? "" : "; ", failed, all, things,
                        all == 1 ? "" : "s", failed == 1 ? one : many);
  };
  add(Row::Group::claims, "claim", "does not hold", "do not hold");
  add(Row::Group::fitted, "fitted check", "fails", "fail");
  add(Row::Group::examples, "example", "is wrong", "are wrong");
  return text;
}

std::string verdict_text(const Lab& lab, const Setup& setup, const Outcome& outcome) {
  if (!outcome.ok()) return failures_text(outcome.rows) + ".";
  if (is_break_unnoticed(setup, outcome)) {
    // labs_test ensures that every mistake shows with the default settings, seed and runs.
    return fmt::format(
        "The mistake went unnoticed: it is still there, but this run is too forgiving for any "
        "check to fail. To see it, use the default settings, seed and number of runs: coterie lab "
        "run {} --break {}",
        lab.name, setup.broken);
  }
  const size_t claims = claims_of(outcome.rows).made;
  return claims == 1 ? "The one claim holds." : fmt::format("All {} claims hold.", claims);
}

}  // namespace coterie::lab
