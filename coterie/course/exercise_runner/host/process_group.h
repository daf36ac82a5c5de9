// A ProcessGroup is a shell command with all processes that it starts, pipes to its standard
// streams, and limits. Nothing here has a deadline on the wall clock: a program is awaited for as
// long as it works or waits for a processor, and is stopped for what it has used. This guards
// against mistakes and is no sandbox: the command has all rights of the user.
//
// Errors, with messages that follow a node's name ("n1 " + "ended with code 1"):
//   Fault::refused    the program has ended
//   Fault::invalid    it waits for input or sleeps, though it owes output
//   Fault::timed_out  it has exceeded a limit
//   Fault::io         not its fault: the system refused something, or the user interrupted
//
// For processes with one thread: SIGCHLD is blocked from the first start on.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <sys/types.h>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/course/exercise_runner/host/usage.h"
#include "coterie/os/shell_word.h"

namespace coterie::exercise {

// Of one start of a program, all of its processes together.
struct Limits {
  Duration processor = seconds(10);
  Duration asleep = seconds(3);  // real time in which it is awaited and no thread wants to run
  uint64_t memory_bytes = 512 << 20;
  uint64_t threads = 1'000;
  uint64_t line_bytes = 1 << 20;
  uint64_t output_bytes = 64 << 20;  // standard output and error
  uint64_t file_bytes = 256 << 20;   // of each file that it writes
};

struct Command {
  std::string line;         // for /bin/sh
  std::string folder = {};  // to run in; empty: the current one
  Limits limits = {};
};

using os::shell_word;

// From now on SIGINT, SIGTERM and SIGHUP make every wait fail, so that all is cleaned up.
void fail_waits_on_interrupt();

class ProcessGroup {
 public:
  // `prepare` runs in the child, right before exec.
  static Result<std::unique_ptr<ProcessGroup>> start(const Command& command,
                                                     const std::function<void()>& prepare = {});
  ~ProcessGroup();  // kills all processes, and waits for their end
  ProcessGroup(const ProcessGroup&) = delete;
  ProcessGroup& operator=(const ProcessGroup&) = delete;

  pid_t leader() const { return leader_; }

  // Queues a line for standard input.
  void send(std::string_view line);
  // Moves what fits from that queue into the pipe. False: nothing.
  bool feed();
  bool has_unread_input() const;  // in the pipe
  bool is_input(dev_t device, ino_t inode) const;

  // The next line of standard output, among what has been collected.
  std::optional<std::string> take_line();
  // Standard error since the last call.
  std::string take_errors() { return std::exchange(errors_, {}); }
  // Reads what has been written, without waiting.
  Result<void> collect();

  Result<std::string> await_line();
  // A process has ended, or a traced thread has stopped.
  struct Event {
    pid_t thread = 0;
    int status = 0;  // as waitpid gives it
  };
  Result<Event> await_event();
  // Closes standard input, and gives the status with which the command ends.
  Result<int> await_end();

  // The waits do this now and then. A last call makes the verdict independent of when.
  Result<void> check_usage();

 private:
  struct Pipe {
    int read_end = -1, write_end = -1;
  };

  explicit ProcessGroup(const Limits& limits) : limits_(limits) {}
  [[noreturn]] void become(const Command& command, const std::function<void()>& prepare) const;
  // Waits a moment for output or an event.
  Result<Activity> wait(bool for_room);
  Result<void> drain(int descriptor, std::string& into);
  Result<void> supervise();

  Limits limits_;
  pid_t leader_ = 0;
  // Both ends stay open here: no write raises SIGPIPE, and an end is noticed by SIGCHLD alone.
  Pipe in_, out_, error_;
  int child_signals_ = -1;
  std::string input_, output_, errors_;
  size_t output_taken_ = 0;
  uint64_t written_bytes_ = 0;
  uint64_t open_line_bytes_ = 0;
  Instant next_check_;
  Duration waited_;  // since the last sample of the threads
  Duration asleep_;
};

}  // namespace coterie::exercise
