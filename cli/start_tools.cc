// Starts the second program in place of the first. See subcommands.h.
#include <cerrno>
#include <cstdio>
#include <cstring>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/exit_codes.h"
#include "cli/subcommands.h"
#include "coterie/tools/process/own_files.h"

namespace coterie::cli {

int start_tools(Arguments arguments) {
  const std::string name = arguments.empty() ? "" : arguments[0];
  const std::string program = process::find_own_file("coterie-tools");
  if (program.empty()) {
    fmt::print(
        stderr,
        "coterie: `coterie {}` needs the program coterie-tools of the same version in the same "
        "folder as coterie: copy it there from the build folder (./dev program builds both)\n",
        name);
    return exit_unavailable;
  }
  std::vector<char*> words{const_cast<char*>("coterie")};
  for (const std::string& argument : arguments)
    words.push_back(const_cast<char*>(argument.c_str()));
  words.push_back(nullptr);
  ::execv(program.c_str(), words.data());
  fmt::print(stderr, "coterie: {} cannot be started: {}\n", program, std::strerror(errno));
  return exit_software;
}

}  // namespace coterie::cli
