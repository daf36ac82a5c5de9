// See data_directory.h.
#include "cli/common/data_directory.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/redis_files.h"
#include "coterie/base/text/date_time.h"
#include "coterie/os/descriptor.h"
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

struct FileTimes {
  int64_t written_ns = 0, changed_s = 0;
};

FileTimes times_of_file(const std::filesystem::path& file) {
  struct stat status {};
  if (::stat(file.c_str(), &status) != 0) return {};
  return {status.st_mtim.tv_sec * int64_t{1'000'000'000} + status.st_mtim.tv_nsec,
          status.st_ctim.tv_sec};
}

}  // namespace

bool is_data_directory(const std::filesystem::path& folder) {
  std::error_code error;
  return std::filesystem::exists(folder / directory_lock_file, error) ||
         is_written_by_node(folder / store::identity_file);
}

bool is_in_use(const std::filesystem::path& folder) {
  const os::Descriptor lock(::open((folder / directory_lock_file).c_str(), O_RDONLY | O_CLOEXEC));
  return lock.is_open() && ::flock(lock.fd(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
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

// `mv` and `cp -p` keep the time of the last write, but not that of the last change. `chown -R` changes all files.
Result<void> check_no_redis_data(const std::filesystem::path& folder,
                                 const std::filesystem::path& data) {
  constexpr int64_t chown_s_max = 2;
  FileTimes last_run;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(data, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!is_written_by_node(entry->path())) continue;
    const FileTimes times = times_of_file(entry->path());
    last_run = {std::max(last_run.written_ns, times.written_ns),
                std::max(last_run.changed_s, times.changed_s)};
  }
  std::vector<std::string> files = redis_files_in(folder);
  std::erase_if(files, [&](const std::string& file) {
    const FileTimes times = times_of_file(file);
    return times.written_ns < last_run.written_ns &&
           times.changed_s <= last_run.changed_s + chown_s_max;
  });
  if (files.empty()) return {};
  return fail(Fault::invalid, redis_files_text(files) + ". " + redis_files_advice);
}

Result<std::string> set_aside(const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::path from = std::filesystem::absolute(folder, error).lexically_normal();
  if (!from.has_filename()) from = from.parent_path();
  std::string to =
      from.string() + ".removed-" + utc_text({std::time(nullptr) * 1'000}, without_separators);
  // This replaces nothing but an empty folder. If a crash undoes it, the node learns of its removal
  // again.
  if (::rename(from.c_str(), to.c_str()) == 0) return to;
  return fail(Fault::io,
              fmt::format("cannot rename {} to {}: {}. --data must be a folder within its volume",
                          from.string(), to, std::strerror(errno)));
}

}  // namespace coterie::cli
