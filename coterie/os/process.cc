// See process.h.
#include "coterie/os/process.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>
#include <ctime>
#include <fstream>
#include <sstream>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/child.h"

namespace coterie::os {

namespace {

constexpr int exit_not_begun = 70;  // sysexits: EX_SOFTWARE, the program could not be run

}  // namespace

Result<ProcessId> spawn(const SpawnOptions& options) {
  const int output = system_call([&] {
    if (options.streams >= 0) return fcntl(options.streams, F_DUPFD_CLOEXEC, 0);
    return open(options.output.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  });
  if (output < 0)
    return fail(Fault::io, fmt::format("{}: {}", options.output, std::strerror(-output)));
  ChildPlan plan{.command = options.arguments,
                 .environment = options.environment,
                 .input = options.streams >= 0 ? output : -1,
                 .output = output,
                 .errors = output,
                 .signals = ChildPlan::Signals::unblocked,
                 .death_signal = options.dies_with_parent ? SIGKILL : 0,
                 .failure_code = exit_not_begun};
  plan.name = std::exchange(plan.command.front(), options.program);
  for (char** one = environ; *one != nullptr; ++one) plan.environment->emplace_back(*one);
  const pid_t child = start_child(plan);
  close(output);
  if (child < 0)
    return fail(Fault::io, fmt::format("cannot start a process: {}", std::strerror(-child)));
  // A child that has ended already must still be waited for, by its number.
  return ProcessId{.pid = child, .started = identify(child).started};
}

ProcessId identify(int64_t pid) {
  std::ifstream in(fmt::format("/proc/{}/stat", pid));
  std::string text;
  std::getline(in, text);
  // "PID (NAME) STATE ...": the name may hold anything, so count behind its closing parenthesis.
  const size_t name_end = text.rfind(')');
  if (pid <= 0 || name_end == std::string::npos) return {};
  std::istringstream fields(text.substr(name_end + 1));
  std::string field;
  for (int i = 0; i < 20; ++i) fields >> field;
  const bool ended = text.substr(name_end + 2, 1) == "Z";
  if (ended) return {};
  ProcessId process{.pid = pid, .started = 0};
  std::from_chars(field.data(), field.data() + field.size(), process.started);
  return process;
}

bool is_alive(const ProcessId& process) {
  return process.pid > 0 && identify(process.pid) == process;
}

bool send_signal(const ProcessId& process, int signal) {
  return is_alive(process) && kill(static_cast<pid_t>(process.pid), signal) == 0;
}

bool wait_for_end(const ProcessId& process, Duration patience) {
  const int handle = static_cast<int>(syscall(SYS_pidfd_open, process.pid, 0));
  if (handle < 0) return !is_alive(process);
  if (!is_alive(process)) {
    close(handle);
    return true;
  }
  pollfd one{.fd = handle, .events = POLLIN, .revents = 0};
  const Instant deadline = monotonic_now() + patience;
  int count = 0;
  do {  // a signal may interrupt it
    const int64_t left_ms = std::max<int64_t>(0, (deadline - monotonic_now()).ms());
    count = poll(&one, 1, static_cast<int>(left_ms));
  } while (count < 0 && errno == EINTR);
  close(handle);
  return count > 0;
}

Result<int> parse_signal(std::string_view text) {
  std::string name(text);
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char c) { return std::toupper(c); });
  if (name.starts_with("SIG")) name.erase(0, 3);
  int number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error == std::errc{} && end == name.data() + name.size() && number > 0 && number < NSIG)
    return number;
  for (int signal = 1; signal < NSIG; ++signal) {
    const char* known = sigabbrev_np(signal);
    if (known != nullptr && name == known) return signal;
  }
  return fail(Fault::invalid,
              fmt::format("'{}' is no signal: KILL, TERM, STOP, CONT or a number", text));
}

std::string describe_end(int wait_status) {
  if (WIFSIGNALED(wait_status)) {
    return fmt::format("killed by signal {} ({})", WTERMSIG(wait_status),
                       strsignal(WTERMSIG(wait_status)));
  }
  return fmt::format("ended with code {}", WEXITSTATUS(wait_status));
}

Instant monotonic_now() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  return {time.tv_sec * 1'000'000'000LL + time.tv_nsec};
}

}  // namespace coterie::os
