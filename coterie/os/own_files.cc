// See own_files.h.
#include "coterie/os/own_files.h"

#include <cerrno>
#include <filesystem>

#include <sys/auxv.h>

namespace coterie::os {

namespace fs = std::filesystem;

// The kernel gives a loader's address only if it has started that loader for another program.
bool runs_from_tarball() { return ::getauxval(AT_BASE) == 0; }

std::string own_program() {
  return runs_from_tarball() ? program_invocation_name : "/proc/self/exe";
}

// Outside a prefix the neighbouring folders may be anybody's, as in /tmp.
std::vector<std::string> folders_of_own_files(const std::string& folder) {
  const fs::path here(folder), above = here.parent_path();
  if (here.filename() == "bin" || here.filename() == "sbin")
    return {folder, (above / "libexec" / "coterie").string()};
  if (here.filename() == "coterie" && above.filename() == "libexec")
    return {folder, (above.parent_path() / "bin").string()};
  return {folder};
}

std::string find_own_file(const std::string& name) {
  std::error_code error;
  const fs::path program = fs::weakly_canonical(own_program(), error);
  if (error) return "";
  for (const std::string& folder : folders_of_own_files(program.parent_path())) {
    const fs::path file = fs::path(folder) / name;
    if (fs::is_regular_file(file, error)) return file.string();
  }
  return "";
}

}  // namespace coterie::os
