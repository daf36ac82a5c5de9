// See own_files.h.
#include "coterie/tools/process/own_files.h"

#include <filesystem>

namespace coterie::process {

namespace fs = std::filesystem;

std::vector<std::string> folders_of_own_files(const std::string& folder) {
  const fs::path here(folder);
  return {here.string(), (here.parent_path() / "libexec" / "coterie").string(),
          (here.parent_path().parent_path() / "bin").string()};
}

std::string find_own_file(const std::string& name) {
  std::error_code error;
  const fs::path program = fs::read_symlink("/proc/self/exe", error);
  if (error) return "";
  for (const std::string& folder : folders_of_own_files(program.parent_path())) {
    const fs::path file = fs::path(folder) / name;
    if (fs::is_regular_file(file, error)) return file.string();
  }
  return "";
}

}  // namespace coterie::process
