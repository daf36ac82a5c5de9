// The runs of one program on several seeds, and how they are shown: as text, as JSON
// (docs/formats/exercise.md), and as a space-time diagram.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/course/exercise_runner/attempt.h"

namespace coterie::exercise {

struct Seeds {
  static constexpr uint64_t count_max = 10'000;

  uint64_t first = 1;
  uint64_t count = 10;
};
// "5..8", or "20" for 1..20.
Result<Seeds> read_seeds(std::string_view text);

struct Report {
  Setup setup;
  Seeds seeds;
  // One for each seed; they end with the first finding that is about the program itself.
  std::vector<Attempt> attempts = {};
  size_t shown = 0;  // the first that is refused, if any; it alone keeps its picture
  // Whether a second run of the refused seed went the same way; none: it was not tried.
  std::optional<bool> repeatable = {};

  uint64_t accepted() const;
  const std::optional<Finding>& finding() const { return attempts[shown].finding; }
  std::string_view verdict() const;  // "accepted", "refused", "undecided"
};

// `setup.seed` is ignored. `progress` sees each attempt as it ends. Errors as of run_attempt().
Result<Report> run_seeds(const Setup& setup, Seeds seeds,
                         const std::function<void(const Attempt&)>& progress = {});

// One line.
std::string attempt_text(const Attempt& attempt);
// The verdict; of a refusal also the reason, a small picture, and the command that repeats it.
std::string report_text(const Report& report);
std::string report_json(const Report& report);
std::string report_html(const Report& report);

// A program's output, indented, with nothing in it that a terminal would obey.
std::string quoted_lines(const std::string& text);

}  // namespace coterie::exercise
