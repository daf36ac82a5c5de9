// Judges a machine. See diagnosis.h.
#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>

#include "cli/common/redis_files.h"
#include "cli/operate/diagnosis.h"

namespace coterie::cli {

namespace {

Finding judge_disk_speed(const MachineFacts& machine) {
  if (!machine.write_failure.empty()) {
    return {Severity::problem, "sync",
            fmt::format("cannot write to {}: {}", machine.folder, machine.write_failure),
            "Run this as the node's user, who must be able to write there"};
  }
  const std::string text =
      fmt::format("a sync takes {}, the longest took {}", time_in_words(machine.sync_median),
                  time_in_words(machine.sync_longest));
  if (machine.sync_median <= milliseconds(10) && machine.sync_longest <= milliseconds(150))
    return {Severity::ok, "sync", text};
  return {machine.sync_median > milliseconds(100) ? Severity::problem : Severity::warning, "sync",
          text,
          "Every write waits for a sync. Use an SSD that no other busy program shares. If syncs "
          "stay this slow, raise --election-timeout"};
}

// The log may take 300 MB, and a new snapshot is written before the old one is removed.
Finding judge_free_space(const MachineFacts& machine) {
  const std::string text = fmt::format("{} of {} are free", size_in_words(machine.free_bytes),
                                       size_in_words(machine.disk_bytes));
  const uint64_t least = std::max<uint64_t>(300'000'000, machine.used_bytes / 2);
  const uint64_t wanted = std::max<uint64_t>(uint64_t{1} << 30, machine.used_bytes);
  if (machine.free_bytes >= wanted) return {Severity::ok, "space", text};
  return {machine.free_bytes < least ? Severity::problem : Severity::warning, "space", text,
          fmt::format("Keep at least {} free for the log and the next snapshot",
                      size_in_words(wanted))};
}

Finding judge_file_system(const MachineFacts& machine) {
  const std::string& type = machine.file_system;
  const std::string text =
      fmt::format("{} is on {}", machine.folder, type.empty() ? "an unknown file system" : type);
  constexpr std::array<std::string_view, 9> remote = {"nfs",  "cifs",   "smb",      "9p",    "ceph",
                                                      "fuse", "vboxsf", "virtiofs", "lustre"};
  if (type == "tmpfs" || type == "ramfs") {
    return {Severity::problem, "file-system", text,
            "Its files are lost when the machine restarts. Put --data on a disk"};
  }
  if (type == "zfs" || type == "bcachefs") {
    return {Severity::warning, "file-system", text,
            "It needs room for every write, so keys cannot be deleted once other programs have "
            "filled it. Reserve space for --data"};
  }
  if (type == "overlay") {
    return {Severity::warning, "file-system", text,
            "A container's own files are lost when it is replaced. Put --data on a volume"};
  }
  if (std::ranges::any_of(remote, [&](std::string_view name) { return type.starts_with(name); })) {
    return {Severity::warning, "file-system", text,
            "A network or shared folder may not keep what was synced. Prefer ext4 or XFS on a "
            "block device"};
  }
  return {Severity::ok, "file-system", text};
}

Finding judge_own_clock(bool synchronized) {
  if (synchronized) return {Severity::ok, "clock", "the clock is synchronized"};
  return {Severity::warning, "clock", "the kernel says that the clock is not synchronized",
          "Run chrony or systemd-timesyncd. With wrong clocks, keys expire early or late"};
}

Finding judge_open_files(const MachineFacts& machine) {
  const std::string text = fmt::format("a node may open {} files, which allows {} clients",
                                       machine.open_files_max, machine.clients_max);
  if (machine.clients_max >= 10'000) return {Severity::ok, "descriptors", text};
  return {machine.clients_max == 0 ? Severity::problem : Severity::warning, "descriptors", text,
          "Raise the hard limit to 65536: ulimit -n, or LimitNOFILE= under systemd"};
}

Finding judge_own_memory(const MachineFacts& machine) {
  const std::string text = fmt::format("a node may use {} ({}), and can hold {} of data",
                                       size_in_words(machine.memory_bytes), machine.memory_source,
                                       size_in_words(machine.memory_ceiling_bytes));
  if (machine.memory_bytes >= uint64_t{512} << 20) return {Severity::ok, "memory", text};
  return {Severity::warning, "memory", text,
          "Give the node 512 MiB or more: the smallest voter sets the ceiling of the cluster"};
}

}  // namespace

std::string size_in_words(uint64_t bytes) {
  constexpr std::array units = {"bytes", "KiB", "MiB", "GiB", "TiB"};
  auto size = static_cast<double>(bytes);
  size_t unit = 0;
  for (; size >= 1'024 && unit + 1 < units.size(); ++unit) size /= 1'024;
  return fmt::format("{:.{}f} {}", size, unit > 0 && size < 10 ? 1 : 0, units.at(unit));
}

std::string time_in_words(Duration duration) {
  const double time = duration.seconds();
  if (time < 1) return fmt::format("{:.{}f} ms", time * 1e3, time < 0.01 ? 1 : 0);
  if (time < 120) return fmt::format("{:.1f} s", time);
  if (time < 2 * 3'600) return fmt::format("{:.0f} minutes", time / 60);
  if (time < 2 * 86'400) return fmt::format("{:.0f} hours", time / 3'600);
  return fmt::format("{:.0f} days", time / 86'400);
}

std::vector<Finding> judge_machine(const MachineFacts& machine) {
  std::vector<Finding> findings{judge_disk_speed(machine), judge_free_space(machine),
                                judge_file_system(machine)};
  if (machine.clock_synchronized) findings.push_back(judge_own_clock(*machine.clock_synchronized));
  findings.push_back(judge_open_files(machine));
  findings.push_back(judge_own_memory(machine));
  if (!machine.redis_files.empty()) {
    findings.push_back({Severity::warning, "redis-files", redis_files_text(machine.redis_files),
                        redis_files_advice});
  }
  return findings;
}

}  // namespace coterie::cli
