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
uint64_t machine_bytes();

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

// That of the cgroups alone, of version 1 or 2. `root` stands before /proc and /sys.
std::optional<uint64_t> cgroup_memory_limit(const std::string& root);

}  // namespace coterie::server
