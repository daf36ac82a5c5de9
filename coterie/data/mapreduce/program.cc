// See program.h.
#include "coterie/data/mapreduce/program.h"

#include <csignal>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/os/process.h"

namespace coterie::map_reduce {

namespace {

constexpr int program_pipe_bytes = 512 << 10;

// In `sort | head`, sort may die of SIGPIPE, which pipefail would count as a failure. That is forgiven if
// no other command has failed, and if no && can have skipped a command because of it.
std::string shell_script(const std::string& command) {
  if (command.find('|') == command.npos || command.find("&&") != command.npos) return command;
  return "{ " + command +
         "\n}; set -- $? ${PIPESTATUS[-1]} ${PIPESTATUS[*]}; [ $1,$2 = 141,0 ] || exit $1\n"
         "for code; do [ $code = 0 ] || [ $code = 141 ] || exit $code; done";
}

// Debian's sh has no pipefail. Bash behaves as sh when it is started under that name.
Result<pid_t> start_shell(os::ChildPlan plan, const std::string& command) {
  plan.name = "sh";
  plan.command = {"/bin/bash", "-o", "pipefail", "-c", shell_script(command)};
  if (!file_exists(plan.command.front())) plan.command = {"sh", "-o", "pipefail", "-c", command};
  return start_process(plan);
}

std::string advice_for(const Program& program, int status) {
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  if (code == 127) return ": a command was not found, or its script has CR LF line ends";
  if (code == 126) return ": a file is not executable, or its script has CR LF line ends";
  if (code == 128 + SIGKILL) return ": it may have run out of memory";
  if (code == 128 + SIGPIPE) return ": a command of its pipeline has stopped reading";
  if (code == 1 && program.command.find("grep") != std::string::npos)
    return ": grep does so when nothing matches, unless you write { grep ... || [ $? = 1 ]; }";
  return "";
}

// Moves the data between a task and its program, in one thread.
class Pump {
 public:
  Pump(Source& input, Sink& output, Reporter& reporter)
      : source_(input), sink_(output), reporter_(reporter), buffer_(128u << 10, '\0') {}

  Result<void> start(const Program& program, const GuardedGroup& group) {
    for (os::Pipe* pipe : {&input_, &output_, &errors_}) {
      COTERIE_TRY(made, create_pipe());
      *pipe = std::move(made);
    }
    has_large_pipes_ = ::fcntl(input_.write_end.fd(), F_SETPIPE_SZ, program_pipe_bytes) > 0 &&
                       ::fcntl(output_.read_end.fd(), F_SETPIPE_SZ, program_pipe_bytes) > 0;
    for (const os::Descriptor* ours : {&input_.write_end, &output_.read_end, &errors_.read_end})
      ::fcntl(ours->fd(), F_SETFL, O_NONBLOCK);
    COTERIE_TRY(child, start_shell({.command = {},
                                    .environment = program.environment,
                                    .input = input_.read_end.fd(),
                                    .output = output_.write_end.fd(),
                                    .errors = errors_.write_end.fd(),
                                    .group = group.id()},
                                   program.command));
    child_ = child;
    // The read end of its input stays open, to see at the end what it has not read.
    output_.write_end.reset();
    errors_.write_end.reset();
    return {};
  }

  // Until the program has ended and all its output is read, or until it has failed. Returns its status.
  Result<int> run() {
    std::optional<int> status;
    while (!status || (*status == 0 && output_.read_end.is_open())) {
      pollfd streams[] = {{input_.write_end.fd(), POLLOUT, 0},
                          {output_.read_end.fd(), POLLIN, 0},
                          {errors_.read_end.fd(), POLLIN, 0}};
      const bool is_ending = !output_.read_end.is_open() && !errors_.read_end.is_open();
      const int ready = ::poll(streams, 3, is_ending ? 0 : 20);
      COTERIE_TRY(written, feed());
      COTERIE_TRY(received, drain(output_.read_end, sink_));
      COTERIE_TRY(reported, drain(errors_.read_end, reporter_));
      if (written + received > 0) ++reporter_.activity();
      if (!status && (ready == 0 || !output_.read_end.is_open()))
        status = wait_for_child(child_, milliseconds(is_ending && written == 0 ? 5 : 0));
      // Programs write 4 KiB at a time. Waking up for each write would cost more than sorting it.
      if (has_large_pipes_ && !status && written + received + reported < 32u << 10)
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    COTERIE_CHECK(drain(errors_.read_end, reporter_));
    return *status;
  }

  Result<bool> has_unread_input() {
    COTERIE_CHECK(feed());
    int waiting = 0;
    return ::ioctl(input_.read_end.fd(), FIONREAD, &waiting) == 0 && waiting > 0;
  }

 private:
  Result<size_t> feed() {
    size_t written = 0;
    while (input_.write_end.is_open() && written < program_pipe_bytes) {
      if (unsent_.empty()) {
        COTERIE_TRY(piece, source_.next());
        unsent_ = piece;
      }
      if (unsent_.empty()) {
        input_.write_end.reset();
        break;
      }
      const ssize_t count = ::write(input_.write_end.fd(), unsent_.data(), unsent_.size());
      if (count < 0 && errno != EAGAIN && errno != EINTR)
        return file_error("write to", "the program", errno);
      if (count < 0) break;
      unsent_.remove_prefix(static_cast<size_t>(count));
      written += static_cast<size_t>(count);
    }
    return written;
  }

  Result<size_t> drain(os::Descriptor& from, Sink& to) {
    size_t received = 0;
    while (from.is_open() && received < program_pipe_bytes) {
      const ssize_t count = ::read(from.fd(), buffer_.data(), buffer_.size());
      if (count < 0 && errno != EAGAIN && errno != EINTR)
        return file_error("read from", "the program", errno);
      if (count == 0) from.reset();
      if (count <= 0) break;
      received += static_cast<size_t>(count);
      COTERIE_CHECK(to.take({buffer_.data(), static_cast<size_t>(count)}));
      if (static_cast<size_t>(count) < buffer_.size()) break;
    }
    return received;
  }

  Source& source_;
  Sink& sink_;
  Reporter& reporter_;
  os::Pipe input_, output_, errors_;
  bool has_large_pipes_ = false;
  pid_t child_ = 0;
  std::string_view unsent_;
  std::string buffer_;
};

}  // namespace

Result<void> run_program(const Program& program, const GuardedGroup& group, Source& input,
                         Sink& output, Reporter& reporter) {
  Pump pump(input, output, reporter);
  COTERIE_CHECK(pump.start(program, group));
  COTERIE_TRY(status, pump.run());
  COTERIE_CHECK(reporter.finish());
  if (status != 0) {
    return fail(Fault::refused,
                fmt::format("the {} {}{}{}", program.role, WIFSIGNALED(status) ? "was " : "",
                            os::describe_end(status), advice_for(program, status)));
  }
  if (reporter.has_jq_complained()) {
    return fail(Fault::refused, fmt::format("jq has skipped a line in the {}: if it is meant to, "
                                            "write try (...) around its filter",
                                            program.role));
  }
  COTERIE_TRY(has_unread, pump.has_unread_input());
  if (!has_unread) return {};
  return fail(Fault::refused, fmt::format("the {} ended without reading all of its input: if it is "
                                          "meant to, add && cat >/dev/null to its command",
                                          program.role));
}

}  // namespace coterie::map_reduce
