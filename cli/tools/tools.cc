// The subcommands of coterie-tools. See subcommands.h.
#include <cstdio>
#include <string_view>

#include "cli/common/exit_codes.h"
#include "cli/other_programs.h"
#include "cli/subcommands.h"

namespace coterie::cli {

int run_tool(Arguments arguments) {
  const std::string_view name = arguments.empty() ? "" : std::string_view(arguments[0]);
  if (name == "sim") return sim(arguments.subspan(1));
  if (name == "check") return check(arguments.subspan(1));
  if (name == "torture") return torture_processes(arguments.subspan(1));
#if COTERIE_LABS
  if (name == "lab") return lab(arguments.subspan(1));
  if (name == "exercise") return run_exercise(arguments.subspan(1));
  if (name == "algorithm") return run_algorithm(arguments.subspan(1));
#else
  if (is_of_the_course(arguments)) return start_tools_with_course(arguments);
#endif
  std::fputs(
      "coterie-tools is a part of coterie, which starts it: coterie sim, check, torture, lab, "
      "exercise, algorithm\n",
      stderr);
  return exit_usage;
}

}  // namespace coterie::cli
