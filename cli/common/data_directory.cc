// See data_directory.h.
#include "cli/common/data_directory.h"

#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "coterie/os/utc_text.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/node/group/history_format.h"
#include "coterie/server/node/group/roster_file.h"

namespace coterie::cli {

namespace {

constexpr const char* directory_lock_file = ".lock";

bool has_name_of_node_file(std::string_view name) {
  return store::is_log_file(name) || name == node::history_file || name == node::roster_file ||
         name == node::shard_map_file;
}

// The magic numbers of all these files begin alike.
bool is_written_by_node(const std::filesystem::path& file) {
  std::error_code error;
  std::string start(3, '\0');
  return std::filesystem::is_regular_file(file, error) &&
         std::ifstream(file, std::ios::binary).read(start.data(), 3) && start == "COT";
}

}  // namespace

bool is_data_directory(const std::filesystem::path& folder) {
  std::error_code error;
  return std::filesystem::exists(folder / directory_lock_file, error) ||
         is_written_by_node(folder / store::identity_file);
}

bool is_in_use(const std::filesystem::path& folder) {
  const int lock = ::open((folder / directory_lock_file).c_str(), O_RDONLY | O_CLOEXEC);
  if (lock < 0) return false;
  const bool held = ::flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(lock);
  return held;
}

Result<void> check_node_replaces_nothing(const std::filesystem::path& folder) {
  if (is_data_directory(folder)) return {};
  std::filesystem::path foreign;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!has_name_of_node_file(entry->path().filename().string())) continue;
    if (is_written_by_node(entry->path())) return {};  // a copy that has lost its identity
    foreign = entry->path();
  }
  if (foreign.empty()) return {};
  return fail(Fault::invalid,
              fmt::format("{} is not a node's file, and a node would replace it: give "
                          "--data a folder of its own",
                          foreign.string()));
}

Result<std::string> set_aside(const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::path from = std::filesystem::absolute(folder, error).lexically_normal();
  if (!from.has_filename()) from = from.parent_path();
  std::string to = from.string() + os::utc_text(std::time(nullptr), ".removed-%Y%m%dT%H%M%SZ");
  // This replaces nothing but an empty folder. If a crash undoes it, the node learns of its removal
  // again.
  if (::rename(from.c_str(), to.c_str()) == 0) return to;
  return fail(Fault::io,
              fmt::format("cannot rename {} to {}: {}. --data must be a folder within its volume",
                          from.string(), to, std::strerror(errno)));
}

}  // namespace coterie::cli
