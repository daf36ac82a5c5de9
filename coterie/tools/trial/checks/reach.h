// How far campaigns must reach. A path with a coverage mark (base/coverage_mark.h) is one of three kinds:
//
//   common        `coterie sim --everything` takes it in at least 1 % of its seeds. This is the default.
//   rare          It is taken less often. A run that takes it gets more time (Knobs::more_ms).
//   out of reach  No simulated cluster can take it, or none of ten thousand did. The tests of its module must.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/coverage_mark.h"

namespace coterie::trial {

inline constexpr uint64_t common_percent_least = 1;

struct OutOfReach {
  std::string_view name;
  std::string_view reason;
};

const std::vector<OutOfReach>& out_of_reach();
std::span<const std::string_view> rare_paths();
bool is_rare_path(std::string_view name);
// How often this process has taken any of them.
uint64_t rare_paths_taken();

// Only a side run (side/side_runs.h) can take it. Any other path counts only when the run itself takes it.
bool needs_side_run(std::string_view name);

// A campaign is to take it: it is in a module that runs in the simulator, and not out of reach. The paths of
// features that only `--everything` is sure to have count only there.
bool counts_in_campaigns(const CoverageMark& site, bool everything = false);

}  // namespace coterie::trial
