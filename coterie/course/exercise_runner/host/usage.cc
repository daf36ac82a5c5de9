// See usage.h.
#include "coterie/course/exercise_runner/host/usage.h"

#include <cstdlib>
#include <sstream>
#include <vector>

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace coterie::exercise {

namespace {

// Empty when the thread has ended.
std::string proc_file(pid_t thread, const std::string& name) {
  const int file = open(fmt::format("/proc/{}/{}", thread, name).c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  char bytes[4096];
  const ssize_t count = read(file, bytes, sizeof bytes);
  close(file);
  return {bytes, count < 0 ? 0 : static_cast<size_t>(count)};
}

std::vector<pid_t> numbers_in(const std::string& folder) {
  std::vector<pid_t> numbers;
  DIR* entries = opendir(folder.c_str());
  if (entries == nullptr) return numbers;
  while (const dirent* entry = readdir(entries)) {
    if (const int number = std::atoi(entry->d_name); number > 0) numbers.push_back(number);
  }
  closedir(entries);
  return numbers;
}

std::vector<pid_t> members_of(pid_t group) {
  std::vector<pid_t> members = numbers_in("/proc");
  std::erase_if(members, [&](pid_t process) { return getpgid(process) != group; });
  return members;
}

struct Stat {
  char state = 'X';
  int64_t ticks = 0;
};

// "PID (NAME) STATE ...", with the four processor times in fields 14 to 17.
Stat stat_of(pid_t thread) {
  const std::string text = proc_file(thread, "stat");
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  Stat stat;
  fields >> stat.state;
  int64_t number = 0;
  for (int field = 4; field <= 17 && fields >> number; ++field) {
    if (field >= 14) stat.ticks += number;
  }
  return stat;
}

}  // namespace

uint64_t proc_number(pid_t thread, const std::string& file, std::string_view label, int base) {
  const std::string text = proc_file(thread, file);
  const size_t at = text.find(fmt::format("\n{}", label));
  return at == std::string::npos ? 0 : std::strtoull(&text[at + 1 + label.size()], nullptr, base);
}

Usage usage_of(pid_t group) {
  Usage usage;
  for (const pid_t process : members_of(group)) {
    usage.processor = usage.processor + seconds(stat_of(process).ticks) / sysconf(_SC_CLK_TCK);
    usage.memory_bytes += proc_number(process, "status", "VmHWM:") * 1024;
    usage.threads += proc_number(process, "status", "Threads:");
  }
  return usage;
}

Activity activity_of(pid_t group) {
  uint64_t readers = 0, others = 0;
  for (const pid_t process : members_of(group)) {
    for (const pid_t thread : numbers_in(fmt::format("/proc/{}/task", process))) {
      const char state = stat_of(thread).state;
      if (state == 'R' || state == 'D') return Activity::working;
      const std::string call = proc_file(thread, "syscall");
      if (call.starts_with(fmt::format("{} 0x0 ", SYS_read))) {
        readers += 1;
      } else if (!call.starts_with(fmt::format("{} ", SYS_wait4))) {
        others += 1;
      }
    }
  }
  // Two readers are a pipeline, whose data may have moved on between the looks at them.
  return readers == 1 && others == 0 ? Activity::reading : Activity::asleep;
}

}  // namespace coterie::exercise
