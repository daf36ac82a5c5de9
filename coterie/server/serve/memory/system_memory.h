// How much memory the system lets this process use, and how much it counts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::server {

// In bytes; all are 0 where there is no /proc.
struct ProcessSize {
  uint64_t addresses = 0;
  uint64_t resident = 0;
  uint64_t writable = 0;  // the addresses that ulimit -d counts
};
ProcessSize process_size();
uint64_t page_bytes();
uint64_t physical_bytes();
uint64_t machine_bytes();  // the same, but in a container of LXC it is the limit

struct MemoryLimit {
  uint64_t bytes = 0;
  std::string_view source;  // for the log: "its cgroup"
  uint64_t ProcessSize::*counts = &ProcessSize::resident;
};

// The least of the machine's memory, the limits of the process's cgroup and of those above it, and
// its limits of address space and data segment.
MemoryLimit system_memory_limit();

// The part that it shares with the processes beside it: that of the machine and the cgroups.
uint64_t shared_memory_bytes();

// Of the process's cgroup and those above it, the one with the least limit. Version 1 or 2.
struct Cgroup {
  std::optional<uint64_t> limit_bytes = {};  // none: no limit is visible, and this is its own
  std::string folder = {};
};
// `root` stands before /proc and /sys.
Cgroup limiting_cgroup(const std::string& root);

// What the kernel charges to it and cannot take back, for all its processes.
struct CgroupUse {
  uint64_t bytes = 0;
  std::optional<uint64_t> socket_bytes = {};  // a part of that; none: sockets are not charged
};
CgroupUse use_of(const Cgroup& cgroup);

}  // namespace coterie::server
