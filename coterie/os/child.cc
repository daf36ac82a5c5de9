// See child.h. posix_spawn() is used wherever it can carry out the plan, because it copies no page
// tables.
#include "coterie/os/child.h"

#include <algorithm>
#include <csignal>

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/descriptor.h"
#include "coterie/os/process.h"

namespace coterie::os {

namespace {

constexpr int exit_check_interval_ms = 5;

// All that the child needs, prepared while memory may still be allocated.
struct Launch {
  const ChildPlan& plan;
  char** words;
  char** environment;
  int streams[3];
  sigset_t blocked = {};
  pid_t parent = ::getpid();
};

pid_t start_by_spawn(const Launch& launch) {
  const ChildPlan& plan = launch.plan;
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (launch.streams[stream] < 0) {
      ::posix_spawn_file_actions_addopen(&files, stream, "/dev/null", O_RDWR, 0);
    } else if (launch.streams[stream] != stream) {
      ::posix_spawn_file_actions_adddup2(&files, launch.streams[stream], stream);
    }
  }
  if (plan.closes_other_descriptors)
    ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);

  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t all;
  ::sigfillset(&all);
  ::posix_spawnattr_setsigdefault(&attributes, &all);
  ::posix_spawnattr_setsigmask(&attributes, &launch.blocked);
  if (plan.group > 0) ::posix_spawnattr_setpgroup(&attributes, plan.group);
  short flags = POSIX_SPAWN_SETSIGMASK;
  if (plan.signals == ChildPlan::Signals::reset) flags |= POSIX_SPAWN_SETSIGDEF;
  if (plan.group == ChildPlan::new_session) flags |= POSIX_SPAWN_SETSID;
  if (plan.group >= 0) flags |= POSIX_SPAWN_SETPGROUP;
  ::posix_spawnattr_setflags(&attributes, flags);

  pid_t child = 0;
  const int error = ::posix_spawnp(&child, plan.command.front().c_str(), &files, &attributes,
                                   launch.words, launch.environment);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  return error == 0 ? child : -error;
}

// Makes only system calls, because other threads may have held locks at the fork. Returns an errno.
// `report` stays open until the program runs.
int become_program(const Launch& launch, int report) {
  const ChildPlan& plan = launch.plan;
  if (plan.group == ChildPlan::new_session && ::setsid() < 0) return errno;
  if (plan.group >= 0 && ::setpgid(0, plan.group) < 0) return errno;
  if (plan.death_signal != 0) {
    ::prctl(PR_SET_PDEATHSIG, plan.death_signal);
    if (::getppid() != launch.parent) return ESRCH;  // it ended before we asked
  }
  const int nothing = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    const int given = launch.streams[stream];
    if (given != stream && ::dup2(given < 0 ? nothing : given, stream) < 0) return errno;
  }
  if (plan.closes_other_descriptors) {
    for (int other = STDERR_FILENO + 1; other < report; ++other) ::close(other);
    ::closefrom(std::max(report, STDERR_FILENO) + 1);
  }
  if (plan.signals == ChildPlan::Signals::reset) {
    for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
  }
  ::sigprocmask(SIG_SETMASK, &launch.blocked, nullptr);
  ::execvpe(plan.command.front().c_str(), launch.words, launch.environment);
  return errno;
}

pid_t start_by_fork(const Launch& launch) {
  const int failure_code = launch.plan.failure_code;
  Pipe report;
  int error = failure_code == 0 ? report.open() : 0;
  if (error != 0) return -error;
  const pid_t child = fork_without_signals();
  if (child == 0) {
    error = become_program(launch, report.write_end.fd());
    if (failure_code != 0) ::_exit(failure_code);
    [[maybe_unused]] const ssize_t told = ::write(report.write_end.fd(), &error, sizeof error);
    ::_exit(127);
  }
  if (child < 0 || failure_code != 0) return child;
  report.write_end.reset();
  if (system_call([&] { return ::read(report.read_end.fd(), &error, sizeof error); }) <= 0)
    return child;
  reap(child);
  return -error;
}

}  // namespace

pid_t start_child(const ChildPlan& plan) {
  std::vector<char*> words = exec_pointers(plan.command), environment;
  if (!plan.name.empty()) words.front() = const_cast<char*>(plan.name.c_str());
  if (plan.environment) environment = exec_pointers(*plan.environment);
  Launch launch{.plan = plan,
                .words = words.data(),
                .environment = plan.environment ? environment.data() : environ,
                .streams = {plan.input, plan.output, plan.errors}};
  ::sigemptyset(&launch.blocked);
  if (plan.signals == ChildPlan::Signals::inherited)
    ::pthread_sigmask(SIG_SETMASK, nullptr, &launch.blocked);
  const bool needs_fork = plan.death_signal != 0 || plan.failure_code != 0;
  if (needs_fork) return start_by_fork(launch);
  const pid_t child = start_by_spawn(launch);
  // Only execvpe() gives a script without a `#!` line to the shell.
  return child == -ENOEXEC ? start_by_fork(launch) : child;
}

ChildOutcome watch_child(pid_t child, const ChildWatch& watch) {
  const Instant began = monotonic_now();
  std::string output;
  pollfd readable{watch.output, POLLIN, 0};
  while (output.size() <= watch.output_bytes_max) {
    siginfo_t end{};
    const bool known =
        ::waitid(P_PID, static_cast<id_t>(child), &end, WEXITED | WNOHANG | WNOWAIT) == 0;
    const bool ended = !known || end.si_pid != 0;
    if (!ended && (monotonic_now() - began >= watch.patience || watch.stop.stop_requested()))
      return {ChildOutcome::unfinished, 0, std::move(output)};
    if (::poll(&readable, 1, ended ? 0 : exit_check_interval_ms) > 0) {
      char bytes[4'096];
      const ssize_t count = system_call([&] { return ::read(watch.output, bytes, sizeof bytes); });
      if (count > 0) output.append(bytes, static_cast<size_t>(count));
      if (count <= 0) readable.fd = -1;
    } else if (ended) {
      const auto kind = end.si_code == CLD_EXITED ? ChildOutcome::exited : ChildOutcome::killed;
      return {known ? kind : ChildOutcome::unknown, end.si_status, std::move(output)};
    }
  }
  return {ChildOutcome::too_much_output, 0, std::move(output)};
}

std::optional<int> reap(pid_t child) {
  int status = 0;
  if (system_call([&] { return ::waitpid(child, &status, 0); }) < 0) return std::nullopt;
  return status;
}

pid_t fork_without_signals() {
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child = system_call([] { return ::fork(); });
  if (child != 0) ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return child;
}

std::vector<char*> exec_pointers(const std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (const std::string& word : words) pointers.push_back(const_cast<char*>(word.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace coterie::os
