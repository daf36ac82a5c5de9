// See file_system.h.
#include "coterie/server/net/file_system.h"

#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <mntent.h>

namespace coterie::world {

std::string describe_file_system(const std::string& path) {
  std::error_code unknown;
  const std::string real =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, unknown), unknown)
          .string() +
      "/";
  std::string description = "its file system";
  FILE* mounts = ::setmntent("/proc/self/mounts", "re");
  if (mounts == nullptr) return description;
  mntent mount{};
  std::array<char, 8192> line{};
  size_t longest = 0;
  while (::getmntent_r(mounts, &mount, line.data(), line.size()) != nullptr) {
    std::string prefix = mount.mnt_dir;
    if (!prefix.ends_with('/')) prefix += '/';
    // A later mount at the same place hides an earlier one.
    if (!real.starts_with(prefix) || prefix.size() < longest) continue;
    longest = prefix.size();
    description = fmt::format("the {} file system at {}", mount.mnt_type, mount.mnt_dir);
  }
  ::endmntent(mounts);
  return description;
}

}  // namespace coterie::world
