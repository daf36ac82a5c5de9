// Measures this machine. See examine.h.
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/timex.h>
#include <unistd.h>

#include "cli/common/redis_files.h"
#include "cli/operate/examine.h"
#include "cli/serve/serve_options.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/descriptor.h"
#include "coterie/server/net/files/file_system.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/node/replica/memory_ceiling.h"
#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::cli {

namespace {

// A file without a name, so that neither a running node nor a kill -9 leaves anything to find.
int open_nameless_file(const std::string& folder) {
  const int file = ::open(folder.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (file >= 0 || errno != EOPNOTSUPP) return file;
  std::string name = folder + "/.doctor-XXXXXX";
  const int named = ::mkostemp(name.data(), O_CLOEXEC);
  if (named >= 0) ::unlink(name.c_str());
  return named;
}

// As the log does, it writes into blocks that the file has already. Returns an errno, or 0.
int time_syncs(int file, std::vector<Duration>& times) {
  using Clock = std::chrono::steady_clock;
  constexpr size_t block = 4'096, blocks = 100;
  const std::string bytes(block * blocks, 'x');
  const auto store = [&](size_t size, size_t offset) {
    const ssize_t written = ::pwrite(file, bytes.data(), size, static_cast<off_t>(offset));
    if (written < 0) return errno;
    if (static_cast<size_t>(written) < size) return ENOSPC;
    return ::fdatasync(file) == 0 ? 0 : errno;
  };
  int error = store(bytes.size(), 0);
  const Clock::time_point end = Clock::now() + std::chrono::seconds(2);
  for (size_t i = 0; error == 0 && i < blocks && (i == 0 || Clock::now() < end); ++i) {
    const Clock::time_point start = Clock::now();
    error = store(block, i * block);
    times.push_back(Duration{(Clock::now() - start) / std::chrono::nanoseconds(1)});
  }
  return error;
}

void measure_syncs(const std::string& folder, MachineFacts& machine) {
  std::vector<Duration> times;
  const os::Descriptor file(open_nameless_file(folder));
  const int error = file.is_open() ? time_syncs(file.fd(), times) : errno;
  if (error != 0) {
    machine.write_failure = std::strerror(error);
    return;
  }
  std::ranges::sort(times);
  machine.sync_median = times[times.size() / 2];
  machine.sync_longest = times.back();
}

// Only of the files directly in it, as a node has them.
uint64_t bytes_of_files_in(const std::filesystem::path& folder) {
  uint64_t bytes = 0;
  std::error_code error, gone;
  for (std::filesystem::directory_iterator file(folder, error), end; !error && file != end;
       file.increment(error)) {
    const uint64_t size = file->file_size(gone);
    if (!gone) bytes += size;
  }
  return bytes;
}

}  // namespace

Result<MachineFacts> examine_machine(const std::string& data) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path wanted = fs::absolute(data, error);
  fs::path folder = wanted;
  while (fs::status(folder, error).type() == fs::file_type::not_found && folder.has_relative_path())
    folder = folder.parent_path();
  if (fs::exists(folder, error) && !fs::is_directory(folder, error))
    return fail(Fault::invalid, fmt::format("{} is not a directory", readable(folder.string())));

  MachineFacts machine;
  machine.folder = readable(folder.string());
  if (const fs::space_info space = fs::space(folder, error); !error) {
    machine.free_bytes = space.available;
    machine.disk_bytes = space.capacity;
  }
  machine.used_bytes = bytes_of_files_in(wanted);
  machine.redis_files = redis_files_in(wanted);
  machine.file_system = readable(world::mount_of(folder.string()).type);
  measure_syncs(folder.string(), machine);
  if (timex clock{}; ::adjtimex(&clock) >= 0)
    machine.clock_synchronized = (clock.status & STA_UNSYNC) == 0;
  machine.open_files_max = world::raise_descriptor_limit();
  if (const auto shares = world::share_descriptors(machine.open_files_max, 3, clients_most))
    machine.clients_max = shares->clients;
  const server::MemoryLimit memory = server::system_memory_limit();
  machine.memory_bytes = memory.bytes;
  machine.memory_source = memory.source;
  machine.memory_ceiling_bytes = node::plan_memory(memory.bytes).ceiling;
  return machine;
}

}  // namespace coterie::cli
