// What `coterie bench` prints: for people while it runs and at its end, and for programs.
#pragma once

#include <string>
#include <string_view>

#include "coterie/tools/load/plan.h"
#include "coterie/tools/load/tally.h"

namespace coterie::cli {

// A line for each second, so that a pause stays on the screen.
std::string bench_progress_heading();
std::string bench_progress(const load::Plan& plan, Duration since_start, const load::Tally& recent);

// `build` is that of the server, as readable text. Empty: it is not known.
std::string bench_report(const load::Plan& plan, const load::Tally& tally, std::string_view build);
// One line. docs/operate/bench.md lists the fields.
std::string bench_json(const load::Plan& plan, const load::Tally& tally, std::string_view build);

}  // namespace coterie::cli
