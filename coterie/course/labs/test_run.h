// For tests of one lab: a run of it that is as short as it allows.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/labs/all.h"

namespace coterie::labs {

// REQUIRES: there is such a lab, and it has that mistake and takes these settings
inline lab::Outcome run_briefly(std::string_view name, std::string mistake = "",
                                std::vector<std::string> settings = {}) {
  const lab::Lab& lab = *find(name);
  const lab::Request request{
      .settings = std::move(settings), .runs = lab.runs_least, .broken = std::move(mistake)};
  return execute(lab, make_setup(lab, request).value());
}

}  // namespace coterie::labs
