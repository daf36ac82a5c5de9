// See other_programs.h.
#include "cli/other_programs.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/common/secret_arguments.h"
#include "coterie/os/child.h"
#include "coterie/os/own_files.h"

namespace coterie::cli {

namespace {

int replace_process(const std::string& program, std::vector<std::string> words,
                    Arguments arguments) {
  words.insert(words.end(), arguments.begin(), arguments.end());
  for (const std::string& variable : move_secrets_to_environment(words)) {
    const size_t sign = variable.find('=');
    ::setenv(variable.substr(0, sign).c_str(), &variable[sign + 1], 1);
  }
  ::execv(program.c_str(), os::exec_pointers(words).data());
  fmt::print(stderr, "coterie: {} cannot be started: {}\n", program, std::strerror(errno));
  return exit_software;
}

// Calls the ./dev that has built this program. Empty: there is none, or it must not be used.
std::vector<std::string> command_to_build(const char* wanted) {
  namespace fs = std::filesystem;
  if (std::getenv("COTERIE_NO_BUILD") != nullptr) return {};
  std::error_code error;
  const fs::path program = fs::weakly_canonical(os::own_program(), error);
  const fs::path folder = program.parent_path(), root = folder.parent_path().parent_path();
  const bool is_full = folder == root / "build" / "full";
  const bool is_clone = program.filename().string().starts_with("coterie") &&
                        (is_full || folder == root / "build" / "release") &&
                        fs::exists(folder / "build.ninja", error) &&
                        fs::is_regular_file(root / "dev", error);
  if (!is_clone) return {};
  if (is_full) return {root / "dev", "run", "--full", wanted};
  return {root / "dev", "run", wanted};
}

int start_program(const char* file, Arguments arguments) {
  if (const std::string program = os::find_own_file(file); !program.empty())
    return replace_process(program, {"coterie"}, arguments);
  if (const auto dev = command_to_build(is_of_the_course(arguments) ? "course" : file);
      !dev.empty())
    return replace_process(dev[0], dev, arguments);
  fmt::print(stderr,
             "coterie: `coterie {0}` needs the program {1} of the same version in the same "
             "folder as coterie. In a clone, build it with `./dev program {1}`; on another "
             "machine, copy it from the build folder\n",
             arguments.empty() ? "" : arguments[0], file);
  return exit_unavailable;
}

}  // namespace

bool is_of_the_course(Arguments arguments) {
  return !arguments.empty() &&
         (arguments[0] == "lab" || arguments[0] == "exercise" || arguments[0] == "algorithm");
}

int start_tools_with_course(Arguments arguments) {
  if (const auto dev = command_to_build("course"); !dev.empty())
    return replace_process(dev[0], dev, arguments);
  std::fputs(
      "coterie: this build has no labs and exercises. Build them with ./dev program, or with "
      "cmake -DCOTERIE_LABS=ON -DCOTERIE_LINK_COURSE=ON\n",
      stderr);
  return exit_usage;
}

int start_tools(Arguments arguments) { return start_program("coterie-tools", arguments); }

int start_transfer(Arguments arguments) { return start_program("coterie-transfer", arguments); }

}  // namespace coterie::cli
