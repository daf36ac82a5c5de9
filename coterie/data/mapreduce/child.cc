// See child.h.
#include "coterie/data/mapreduce/child.h"

#include <algorithm>
#include <csignal>
#include <thread>

#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/process.h"

namespace coterie::map_reduce {

Result<pid_t> start_process(const os::ChildPlan& plan) {
  const pid_t child = os::start_child(plan);
  if (child < 0) return file_error("start", plan.command.front(), -child);
  return child;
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
  const pid_t leader = os::fork_without_signals();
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
  os::reap(leader_);
}

}  // namespace coterie::map_reduce
