// See process_group.h.
#include "coterie/course/exercise_runner/host/process_group.h"

#include <algorithm>
#include <cctype>
#include <csignal>
#include <cstdlib>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/course/exercise_runner/host/call_filter.h"
#include "coterie/os/process.h"

namespace coterie::exercise {

namespace {

// How soon an exceeded limit is noticed, not whether.
constexpr Duration check_interval = milliseconds(50);
constexpr int exit_not_begun = 126;  // as the shell's

volatile std::sig_atomic_t interrupted = 0;

std::unexpected<Error> cannot_start() {
  return fail(Fault::io, fmt::format("cannot be started: {}", std::strerror(errno)));
}

std::unexpected<Error> exceeded(std::string what) {
  return fail(Fault::timed_out, std::move(what));
}

void set_limit(int resource, rlim_t most) {
  const rlimit limit{most, most};
  setrlimit(resource, &limit);
}

}  // namespace

void fail_waits_on_interrupt() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    const auto before = std::signal(number, [](int) { interrupted = 1; });
    if (before == SIG_IGN) std::signal(number, SIG_IGN);  // as under nohup
  }
}

Result<std::unique_ptr<ProcessGroup>> ProcessGroup::start(const Command& command,
                                                          const std::function<void()>& prepare) {
  std::unique_ptr<ProcessGroup> group(new ProcessGroup(command.limits));
  for (Pipe* pipe : {&group->in_, &group->out_, &group->error_}) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return cannot_start();
    *pipe = {ends[0], ends[1]};
    fcntl(pipe == &group->in_ ? pipe->write_end : pipe->read_end, F_SETFL, O_NONBLOCK);
  }
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  std::signal(SIGCHLD, SIG_DFL);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  group->child_signals_ = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
  if (group->child_signals_ < 0) return cannot_start();
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // orphans become our children, so their end can be awaited

  const pid_t child = fork();
  if (child < 0) return cannot_start();
  if (child == 0) group->become(command, prepare);
  setpgid(child, child);  // here too: either process may run first
  group->leader_ = child;
  group->next_check_ = os::monotonic_now() + check_interval;
  return group;
}

void ProcessGroup::become(const Command& command, const std::function<void()>& prepare) const {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  dup2(in_.read_end, STDIN_FILENO);
  dup2(out_.write_end, STDOUT_FILENO);
  dup2(error_.write_end, STDERR_FILENO);
  if (!command.folder.empty() && chdir(command.folder.c_str()) != 0) _exit(exit_not_begun);
  set_limit(RLIMIT_CORE, 0);
  set_limit(RLIMIT_FSIZE, limits_.file_bytes);
  // Ends an endless loop even if this process is killed.
  set_limit(RLIMIT_CPU, static_cast<rlim_t>(2 * limits_.processor.seconds()) + 10);
  setenv("PYTHONHASHSEED", "0", 0);  // or the order of a set differs from run to run

  CallFilter stay_in_group;
  stay_in_group.skip(SYS_setsid, 0);
  stay_in_group.skip(SYS_setpgid, 0);
  stay_in_group.install();
  if (prepare) prepare();
  execl("/bin/sh", "sh", "-c", command.line.c_str(), nullptr);
  _exit(exit_not_begun);
}

ProcessGroup::~ProcessGroup() {
  // With no child left in the group its number may be another's by now.
  siginfo_t child{};
  if (leader_ > 0 && waitid(P_PGID, leader_, &child, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0) {
    kill(-leader_, SIGKILL);
    while (system_call([&] { return waitpid(-leader_, nullptr, __WALL); }) > 0) continue;
  }
  for (const int descriptor : {in_.read_end, in_.write_end, out_.read_end, out_.write_end,
                               error_.read_end, error_.write_end, child_signals_}) {
    if (descriptor >= 0) close(descriptor);
  }
}

void ProcessGroup::send(std::string_view line) { input_.append(line).push_back('\n'); }

bool ProcessGroup::feed() {
  const ssize_t count = input_.empty() ? 0 : write(in_.write_end, input_.data(), input_.size());
  if (count > 0) input_.erase(0, static_cast<size_t>(count));
  return count > 0;
}

bool ProcessGroup::has_unread_input() const {
  int count = 0;
  return ioctl(in_.read_end, FIONREAD, &count) == 0 && count > 0;
}

bool ProcessGroup::is_input(dev_t device, ino_t inode) const {
  struct stat pipe {};
  return fstat(in_.read_end, &pipe) == 0 && pipe.st_dev == device && pipe.st_ino == inode;
}

std::optional<std::string> ProcessGroup::take_line() {
  const size_t end = output_.find('\n', output_taken_);
  if (end == std::string::npos) {
    output_.erase(0, std::exchange(output_taken_, 0));
    return std::nullopt;
  }
  const size_t begin = std::exchange(output_taken_, end + 1);
  return output_.substr(begin, end - begin);
}

// One read takes all that a pipe holds.
Result<void> ProcessGroup::drain(int descriptor, std::string& into) {
  int count = 0;
  if (ioctl(descriptor, FIONREAD, &count) != 0 || count == 0) return {};
  const size_t before = into.size();
  into.resize(before + static_cast<size_t>(count));
  if (read(descriptor, &into[before], static_cast<size_t>(count)) != count)
    return fail(Fault::io, fmt::format("cannot be read: {}", std::strerror(errno)));
  written_bytes_ += static_cast<uint64_t>(count);
  if (written_bytes_ > limits_.output_bytes)
    return exceeded(fmt::format("printed more than {} MiB", limits_.output_bytes >> 20));
  return {};
}

Result<void> ProcessGroup::collect() {
  const size_t before = output_.size();
  COTERIE_CHECK(drain(out_.read_end, output_));
  for (const char c : std::string_view(output_).substr(before)) {
    open_line_bytes_ = c == '\n' ? 0 : open_line_bytes_ + 1;
    if (open_line_bytes_ > limits_.line_bytes)
      return exceeded(fmt::format("printed a line of more than {} bytes", limits_.line_bytes));
  }
  return drain(error_.read_end, errors_);
}

Result<void> ProcessGroup::check_usage() {
  const Usage usage = usage_of(leader_);
  next_check_ = os::monotonic_now() + check_interval;
  if (usage.threads > limits_.threads)
    return exceeded(fmt::format("has more than {} processes and threads", limits_.threads));
  if (usage.memory_bytes > limits_.memory_bytes)
    return exceeded(fmt::format("used more than {} MiB of memory", limits_.memory_bytes >> 20));
  if (usage.processor > limits_.processor) {
    return exceeded(
        fmt::format("used more than {:g} s of processor time: is there an endless loop?",
                    limits_.processor.seconds()));
  }
  return {};
}

Result<void> ProcessGroup::supervise() {
  if (interrupted != 0) return fail(Fault::io, "was interrupted");
  return os::monotonic_now() >= next_check_ ? check_usage() : Result<void>();
}

// The threads are sampled after each check_interval of waiting. Samples are counted, not the time
// between them, which a busy or suspended machine stretches.
Result<Activity> ProcessGroup::wait(bool for_room) {
  pollfd ready[] = {{child_signals_, POLLIN, 0},
                    {out_.read_end, POLLIN, 0},
                    {error_.read_end, POLLIN, 0},
                    {for_room ? in_.write_end : -1, POLLOUT, 0}};
  const Instant begin = os::monotonic_now();
  const int64_t left_ms = std::max<int64_t>(1, (check_interval - waited_).ms());
  if (poll(ready, std::size(ready), static_cast<int>(left_ms)) == 0) {
    waited_ = {};
    const Activity activity = activity_of(leader_);
    // It may have answered, and rightly gone to sleep, just before the sample.
    if (activity == Activity::working || poll(ready, std::size(ready), 0) != 0)
      return Activity::working;
    asleep_ = asleep_ + check_interval;
    if (asleep_ <= limits_.asleep) return activity;
    return fail(Fault::invalid,
                fmt::format("slept for {:g} s of real time", limits_.asleep.seconds()));
  }
  waited_ = waited_ + (os::monotonic_now() - begin);
  if (signalfd_siginfo signal; ready[0].revents != 0)
    system_call([&] { return read(child_signals_, &signal, sizeof signal); });
  if (ready[1].revents != 0 || ready[2].revents != 0) {
    COTERIE_CHECK(collect());
  }
  return Activity::working;
}

Result<std::string> ProcessGroup::await_line() {
  for (int reading = 0;;) {
    if (auto line = take_line()) return *std::move(line);
    COTERIE_CHECK(supervise());
    feed();
    siginfo_t end{};
    waitid(P_PID, leader_, &end, WEXITED | WNOHANG | WNOWAIT);
    if (end.si_pid == 0) {
      COTERIE_TRY(activity, wait(!input_.empty()));
      // Twice, since a look at several processes does not see them at one instant.
      if (activity == Activity::reading && !has_unread_input()) reading += 1;
      if (reading == 2) return fail(Fault::invalid, "waits for input");
      continue;
    }
    COTERIE_CHECK(collect());
    if (auto line = take_line()) return *std::move(line);
    const int status = end.si_code == CLD_EXITED ? W_EXITCODE(end.si_status, 0) : end.si_status;
    return fail(Fault::refused, os::describe_end(status));
  }
}

Result<ProcessGroup::Event> ProcessGroup::await_event() {
  while (true) {
    COTERIE_CHECK(supervise());
    Event event;
    event.thread = waitpid(-leader_, &event.status, __WALL | WNOHANG);
    if (event.thread > 0) return event;
    if (event.thread < 0) return fail(Fault::refused, "ended");
    COTERIE_CHECK(wait(false));
  }
}

Result<int> ProcessGroup::await_end() {
  close(std::exchange(in_.write_end, -1));
  while (true) {
    COTERIE_TRY(event, await_event());
    if (event.thread != leader_) continue;
    COTERIE_CHECK(collect());
    return event.status;
  }
}

}  // namespace coterie::exercise
