// See child.h.
#include "coterie/data/mapreduce/child.h"

#include <algorithm>
#include <csignal>
#include <thread>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/process.h"

namespace coterie::map_reduce {

namespace {

std::vector<char*> pointers_to(const std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (const std::string& word : words) pointers.push_back(const_cast<char*>(word.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

// Makes only system calls, because other threads may have held locks at the fork. Returns errno.
int become_child(const ChildPlan& plan, char** words, char** environment, pid_t parent) {
  if ((plan.group == 0 ? ::setsid() : ::setpgid(0, plan.group)) < 0) return errno;
  ::prctl(PR_SET_PDEATHSIG, plan.death_signal);
  if (::getppid() != parent) return ESRCH;
  const int nothing = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  int stream = 0;
  for (const int given : {plan.input, plan.output, plan.errors}) {
    if (::dup2(given < 0 ? nothing : given, stream++) < 0) return errno;
  }
  for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::execvpe(plan.command.front().c_str(), words, environment);
  return errno;
}

// Forks with all signals blocked, so that none of this process's handlers runs in the child.
pid_t fork_without_signals() {
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child = system_call([] { return ::fork(); });
  if (child != 0) ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return child;
}

}  // namespace

Result<pid_t> start_child(const ChildPlan& plan) {
  std::vector<char*> words = pointers_to(plan.command);
  if (!plan.name.empty()) words.front() = const_cast<char*>(plan.name.c_str());
  std::vector<char*> environment;
  if (plan.environment) environment = pointers_to(*plan.environment);
  COTERIE_TRY(failure, create_pipe());
  const pid_t parent = ::getpid();
  const pid_t child = fork_without_signals();
  if (child < 0) return file_error("start", plan.command.front(), -child);
  if (child == 0) {
    const int number =
        become_child(plan, words.data(), plan.environment ? environment.data() : environ, parent);
    [[maybe_unused]] const ssize_t told = ::write(failure.write_end.fd(), &number, sizeof number);
    ::_exit(127);
  }
  failure.write_end.reset();
  int number = 0;
  if (system_call([&] { return ::read(failure.read_end.fd(), &number, sizeof number); }) <= 0)
    return child;
  system_call([&] { return ::waitpid(child, nullptr, 0); });
  return file_error("start", plan.command.front(), number);
}

std::optional<int> wait_for_child(pid_t child, Duration patience) {
  const Instant give_up = os::monotonic_now() + patience;
  for (Duration pause = microseconds(50);; pause = std::min(pause * 2, milliseconds(20))) {
    int status = W_EXITCODE(255, 0);  // stays if the child cannot be waited for
    if (::waitpid(child, &status, WNOHANG) != 0) return status;
    if (os::monotonic_now() >= give_up) return std::nullopt;
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause.ns));
  }
}

Result<GuardedGroup> GuardedGroup::create() {
  COTERIE_TRY(lifeline, create_pipe());
  const pid_t leader = fork_without_signals();
  if (leader < 0) return file_error("start", "a process", -leader);
  if (leader == 0) {
    if (::setpgid(0, 0) != 0) ::_exit(1);
    lifeline.write_end.reset();
    // Whoever reads the task's output must not wait for this process too.
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) ::close(stream);
    char byte = 0;
    system_call([&] { return ::read(lifeline.read_end.fd(), &byte, 1); });
    ::kill(0, SIGKILL);
    ::_exit(0);
  }
  ::setpgid(leader, leader);  // in both, so that the group exists whichever runs first
  return GuardedGroup(leader, std::move(lifeline.write_end));
}

GuardedGroup::~GuardedGroup() {
  if (!lifeline_.is_open()) return;
  ::kill(-leader_, SIGKILL);
  system_call([&] { return ::waitpid(leader_, nullptr, 0); });
}

}  // namespace coterie::map_reduce
