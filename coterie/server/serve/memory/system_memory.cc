// See system_memory.h.
#include "coterie/server/serve/memory/system_memory.h"

#include <algorithm>
#include <fstream>
#include <map>

#include <sys/resource.h>
#include <unistd.h>

namespace coterie::server {

namespace {

// Of lines that begin with a name and a number.
std::map<std::string, uint64_t> figures_in(const std::string& path) {
  constexpr std::streamsize line_bytes_max = 256;
  std::map<std::string, uint64_t> figures;
  std::ifstream file(path);
  std::string name;
  for (uint64_t number = 0; file >> name >> number; file.ignore(line_bytes_max, '\n'))
    figures[name] = number;
  return figures;
}

void consider_limit(uint64_t bytes, const std::string& folder, Cgroup& least) {
  if (bytes > 0 && bytes < least.limit_bytes.value_or(UINT64_MAX)) least = {bytes, folder};
}

// In a container the path of the cgroup may not exist, and its limit stands at the mount point.
void look_up_from(const std::string& mount, std::string path, const char* name, Cgroup& least) {
  while (true) {
    const std::string folder = mount + path;
    std::ifstream file(folder + "/" + name);
    if (file && least.folder.empty()) least.folder = folder;
    uint64_t bytes = 0;  // "max" is no number
    if (file >> bytes) consider_limit(bytes, folder, least);
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) return;
    path.resize(slash);
  }
}

}  // namespace

uint64_t page_bytes() { return static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)); }

ProcessSize process_size() {
  uint64_t pages[6] = {};
  std::ifstream file("/proc/self/statm");
  for (uint64_t& count : pages) file >> count;
  return {pages[0] * page_bytes(), pages[1] * page_bytes(), pages[5] * page_bytes()};
}

uint64_t physical_bytes() {
  return static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * page_bytes();
}

uint64_t machine_bytes() {
  const uint64_t physical = physical_bytes();
  std::string name;
  uint64_t kibibytes = 0;
  std::ifstream("/proc/meminfo") >> name >> kibibytes;
  return name == "MemTotal:" && kibibytes > 0 ? std::min(physical, kibibytes << 10) : physical;
}

Cgroup limiting_cgroup(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  Cgroup least;
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "number:controllers:path". Version 2 names no controllers.
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':'), second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::string path = line.substr(second + 1);
    if (controllers == ",,") {
      look_up_from(mount, path, "memory.max", least);
      look_up_from(mount, path, "memory.high", least);
    } else if (controllers.find(",memory,") != std::string::npos) {
      look_up_from(mount + "/memory", path, "memory.limit_in_bytes", least);
      // That of a parent which the container cannot see.
      consider_limit(figures_in(least.folder + "/memory.stat")["hierarchical_memory_limit"],
                     least.folder, least);
    }
  }
  return least;
}

CgroupUse use_of(const Cgroup& cgroup) {
  CgroupUse use;
  if (cgroup.folder.empty()) return use;
  std::map<std::string, uint64_t> figures = figures_in(cgroup.folder + "/memory.stat");
  if (figures.contains("total_rss"))  // version 1
    return {.bytes = figures["total_rss"] + figures["total_shmem"]};
  if (figures.contains("sock")) use.socket_bytes = figures["sock"];
  for (const char* name : {"anon", "shmem", "sock", "kernel_stack", "pagetables", "percpu",
                           "vmalloc", "slab_unreclaimable"})
    use.bytes += figures[name];
  return use;
}

uint64_t shared_memory_bytes() {
  return std::min(machine_bytes(), limiting_cgroup("").limit_bytes.value_or(UINT64_MAX));
}

MemoryLimit system_memory_limit() {
  MemoryLimit limit{machine_bytes(), "the machine"};
  const auto consider = [&](MemoryLimit other) {
    if (other.bytes < limit.bytes) limit = other;
  };
  consider({limiting_cgroup("").limit_bytes.value_or(UINT64_MAX), "its cgroup"});
  rlimit resource{};
  if (::getrlimit(RLIMIT_AS, &resource) == 0)
    consider({resource.rlim_cur, "ulimit -v", &ProcessSize::addresses});
  if (::getrlimit(RLIMIT_DATA, &resource) == 0)
    consider({resource.rlim_cur, "ulimit -d", &ProcessSize::writable});
  return limit;
}

}  // namespace coterie::server
