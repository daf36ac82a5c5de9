// See load_marker.h. It holds the size of the file and the time of its last change.
#include "cli/stand_in/load_marker.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/files.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

std::string load_marker_of(const std::filesystem::path& folder) {
  return folder.string() + ".loaded";
}

std::string stamp_of_source(const std::string& source) {
  struct stat facts {};
  if (::stat(source.c_str(), &facts) != 0) return "none\n";
  return fmt::format("{} {}\n", facts.st_size, facts.st_mtime);
}

}  // namespace

Result<void> check_not_loaded_before(const std::string& source,
                                     const std::filesystem::path& folder) {
  const std::string marker = load_marker_of(folder);
  if (read_bytes(marker, 1'024).value_or("") != stamp_of_source(source)) return {};
  return fail(
      Fault::corrupt,
      fmt::format("{} is missing, and {} lacks all writes since it was loaded there. If this "
                  "node has peers, start it with --join URL. To load the old data again, delete {}",
                  readable(folder.string()), readable(source), readable(marker)));
}

void mark_as_loaded(const std::string& source, const std::filesystem::path& folder, bool replaces) {
  const std::string marker = load_marker_of(folder);
  if (!replaces && ::access(marker.c_str(), F_OK) == 0) return;
  const os::FileAccess access{
      .user = ::geteuid(), .group = ::getegid(), .mode = 0600, .owner_is_optional = true};
  static_cast<void>(os::replace_durably(marker, stamp_of_source(source), access));
}

}  // namespace coterie::cli
