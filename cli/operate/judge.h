// Collects the findings of checks that run one after the other.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cli/operate/diagnosis.h"

namespace coterie::cli {

class Judge {
 protected:
  // A check reports what is wrong, and returns what to say otherwise; empty: it does not apply.
  void report(bool is_problem, std::string text, std::string advice, uint64_t node = 0) {
    const Severity severity = is_problem ? Severity::problem : Severity::warning;
    reported_.push_back({severity, "", std::move(text), std::move(advice), node});
  }

  void conclude(const char* check, std::string all_well) {
    if (reported_.empty() && !all_well.empty())
      findings_.push_back({Severity::ok, check, std::move(all_well)});
    for (Finding& finding : reported_) finding.check = check;
    findings_.append_range(std::exchange(reported_, {}));
  }

  std::vector<Finding> findings_;

 private:
  std::vector<Finding> reported_;
};

}  // namespace coterie::cli
