// Starts a program as a child process, and waits for its end. Any thread may do so.
#pragma once

#include <cstddef>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include <sys/types.h>

#include "coterie/base/time.h"

namespace coterie::os {

struct ChildPlan {
  static constexpr pid_t new_group = 0, new_session = -1, same_group = -2;
  enum class Signals {
    reset,      // none is blocked or ignored
    unblocked,  // what this process ignores stays ignored, as under nohup
    inherited,  // what this thread blocks also stays blocked
  };

  std::vector<std::string> command;                          // its first word is looked up in PATH
  std::string name = {};                                     // as it sees itself; empty: that word
  std::optional<std::vector<std::string>> environment = {};  // none: that of this process
  // Each is -1 for /dev/null, its own number to share ours, or a descriptor above 2.
  int input = -1, output = -1, errors = -1;
  bool closes_other_descriptors = false;  // even those without O_CLOEXEC
  pid_t group = new_group;                // or the number of a process group to join
  Signals signals = Signals::reset;

  // These two need fork(), which is slow in a process with much memory.
  int death_signal = 0;  // that it gets when the thread that has started it ends
  int failure_code = 0;  // if set, a program that cannot be executed seems to exit with this code
};

// The child, which the caller must reap, or a negated errno. REQUIRES: the command is not empty
[[nodiscard]] pid_t start_child(const ChildPlan& plan);

struct ChildWatch {
  Duration patience = {};
  int output = -1;  // a pipe to read meanwhile
  size_t output_bytes_max = 0;
  std::stop_token stop = {};
};

struct ChildOutcome {
  enum Kind {
    exited,
    killed,
    unknown,     // it has ended, but this process ignores SIGCHLD
    unfinished,  // the time is over, or the watch was stopped
    too_much_output,
  };

  bool succeeded() const { return kind == exited && code == 0; }

  Kind kind = unfinished;
  int code = 0;  // the exit code or the signal
  std::string output;
};

// Waits for the end of the child, and not for that of the pipe, which a daemon that the child has
// started may keep open. The child is not reaped, so it is still safe to signal it or its group.
ChildOutcome watch_child(pid_t child, const ChildWatch& watch);

// Waits without a limit. The status is that of waitpid(), or none if it is unknown.
std::optional<int> reap(pid_t child);

// fork() with all signals blocked in the child, so that none of this process's handlers runs there.
// Fails with a negated errno.
pid_t fork_without_signals();

// As execve() takes them. They point into `words`.
std::vector<char*> exec_pointers(const std::vector<std::string>& words);

}  // namespace coterie::os
