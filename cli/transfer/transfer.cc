// The subcommands of coterie-transfer. See subcommands.h.
#include <cstdio>

#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"

namespace coterie::cli {

int run_transfer(Arguments arguments) {
  const std::string_view name = arguments.empty() ? std::string_view() : arguments.front();
  if (name == "backup") return back_up(arguments.subspan(1));
  if (name == "restore") return restore(arguments.subspan(1));
  if (name == "standby") return manage_standby(arguments.subspan(1));
  if (name == "import") return import_data(arguments.subspan(1));
  if (name == "export") return export_data(arguments.subspan(1));
  if (name == "pipe") return pipe_data(arguments.subspan(1));
  if (name == "mapreduce") return run_mapreduce(arguments.subspan(1));
  std::fputs(
      "coterie-transfer is a part of coterie, which starts it: coterie backup, restore, standby, "
      "import, export, pipe, mapreduce\n",
      stderr);
  return exit_usage;
}

}  // namespace coterie::cli
