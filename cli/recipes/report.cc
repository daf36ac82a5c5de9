// See report.h.
#include "cli/recipes/report.h"

#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/object.h"

namespace coterie::cli {

namespace {

int exit_code_of_recipe(const Error& error) {
  using recipes::has_code;
  if (has_code(error, "TAKEN") || has_code(error, "WAITING") || has_code(error, "FULL") ||
      has_code(error, "OOM"))
    return exit_try_later;
  if (has_code(error, "LOST") || has_code(error, "BROKEN")) return exit_lease_lost;
  if (has_code(error, "MISMATCH")) return exit_data;
  switch (error.fault) {
    case Fault::invalid:
      return exit_usage;
    case Fault::timed_out:
      return exit_unavailable;
    case Fault::outcome_unknown:
      return exit_outcome_unknown;
    case Fault::refused:  // not 1, which a child is likely to return
      return exit_refused;
    default:
      return exit_code_for(error.fault);
  }
}

}  // namespace

std::string json_of_bytes(std::string_view bytes) {
  return json_quoted(readable(bytes, bytes.size()));
}

std::string in_tenths_of_seconds(Duration time) { return fmt::format("{:.1f} s", time.seconds()); }

int report_usage(std::string_view who, std::string_view mistake) {
  fmt::print(stderr, "{}: {} (see {} --help)\n", who, mistake, who);
  return exit_usage;
}

int report_recipe_error(std::string_view who, const Error& error, bool json) {
  return report_failure(who, {error.fault, error.message + login_advice(error)}, json,
                        exit_code_of_recipe(error));
}

int report_connection_flags(std::string_view who, const Error& error, bool json) {
  return report_failure(who, error, json, exit_code_for_login(error));
}

}  // namespace coterie::cli
