// `coterie quote`: writes any words as one line for $COTERIE_WRITES. See docs/recipes/shell.md.
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/redis_quotes.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"

namespace coterie::cli {

int quote_command(Arguments arguments) {
  const std::string who = "coterie quote";
  Flags flags(who,
              "Prints a command as one line for $COTERIE_WRITES or redis-cli, whatever its words "
              "contain: coterie quote COMMAND [WORD...]");
  if (!arguments.empty() && arguments[0] == "--") arguments = arguments.subspan(1);
  if (arguments.empty()) return report_usage(who, "give a command, such as SET name \"$name\"");
  // The other words are data, even if they look like flags.
  if (arguments[0].starts_with('-')) return flags.parse(arguments.first(1)).value_or(exit_usage);
  std::string line;
  for (const std::string& word : arguments) line += in_redis_quotes(word) + ' ';
  line.back() = '\n';
  if (std::fputs(line.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return exit_done;
  std::perror(who.c_str());
  return exit_input_output;
}

}  // namespace coterie::cli
