// See system_memory.h.
#include "coterie/server/serve/system_memory.h"

#include <algorithm>
#include <fstream>

#include <sys/resource.h>
#include <unistd.h>

namespace coterie::server {

namespace {

uint64_t page_bytes() { return static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)); }

// In a container the path of the cgroup may not exist, and its limit stands at the mount point.
uint64_t least_up_from(const std::string& mount, std::string path, const char* file) {
  uint64_t least = UINT64_MAX;
  while (true) {
    uint64_t bytes = 0;  // "max" is no number
    if (std::ifstream(mount + path + "/" + file) >> bytes && bytes > 0)
      least = std::min(least, bytes);
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) return least;
    path.resize(slash);
  }
}

}  // namespace

ProcessSize process_size() {
  uint64_t pages[6] = {};
  std::ifstream file("/proc/self/statm");
  for (uint64_t& count : pages) file >> count;
  return {pages[0] * page_bytes(), pages[1] * page_bytes(), pages[5] * page_bytes()};
}

uint64_t machine_bytes() { return static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * page_bytes(); }

std::optional<uint64_t> cgroup_memory_limit(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  uint64_t least = UINT64_MAX;
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "number:controllers:path". Version 2 names no controllers.
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':'), second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::string path = line.substr(second + 1);
    if (controllers == ",,") {
      least = std::min({least, least_up_from(mount, path, "memory.max"),
                        least_up_from(mount, path, "memory.high")});
    } else if (controllers.find(",memory,") != std::string::npos) {
      least = std::min(least, least_up_from(mount + "/memory", path, "memory.limit_in_bytes"));
    }
  }
  return least == UINT64_MAX ? std::nullopt : std::optional(least);
}

uint64_t shared_memory_bytes() {
  return std::min(machine_bytes(), cgroup_memory_limit("").value_or(UINT64_MAX));
}

MemoryLimit system_memory_limit() {
  MemoryLimit limit{machine_bytes(), "the machine"};
  const auto consider = [&](MemoryLimit other) {
    if (other.bytes < limit.bytes) limit = other;
  };
  consider({cgroup_memory_limit("").value_or(UINT64_MAX), "its cgroup"});
  rlimit resource{};
  if (::getrlimit(RLIMIT_AS, &resource) == 0)
    consider({resource.rlim_cur, "ulimit -v", &ProcessSize::addresses});
  if (::getrlimit(RLIMIT_DATA, &resource) == 0)
    consider({resource.rlim_cur, "ulimit -d", &ProcessSize::writable});
  return limit;
}

}  // namespace coterie::server
