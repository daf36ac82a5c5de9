// The names of file systems, for messages.
#pragma once

#include <string>

namespace coterie::world {

// The file system on which `path` lies, or would lie. Both fields are empty if that cannot be found
// out.
struct Mount {
  std::string type, folder;
};
Mount mount_of(const std::string& path);

// "the ext4 file system at /var", or "its file system" if that cannot be found out. `path` need not
// exist.
std::string describe_file_system(const std::string& path);

}  // namespace coterie::world
