// See program.h.
#include "coterie/data/pipe/program.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/readable.h"
#include "coterie/base/system_call.h"
#include "coterie/data/pipe/record.h"
#include "coterie/os/process.h"

namespace coterie::pipe {

namespace {

// jq goes on after an error in one record, and exits with 0 unless that record was the last.
constexpr std::string_view complaint_of_jq = "jq: error";

struct PipeEnds {
  PipeEnds() {
    int ends[2] = {-1, -1};
    if (::pipe2(ends, O_CLOEXEC) != 0) failure = errno;
    reading = ends[0];
    writing = ends[1];
  }
  PipeEnds(const PipeEnds&) = delete;
  PipeEnds& operator=(const PipeEnds&) = delete;
  ~PipeEnds() {
    close(reading);
    close(writing);
  }

  static void close(int& end) {
    if (end >= 0) ::close(std::exchange(end, -1));
  }

  int reading, writing, failure = 0;
};

class ProgramRun {
 public:
  ProgramRun(const ProgramOptions& options, std::string_view input, const LineTaker& take)
      : options_(options), unwritten_(input), take_(take) {}
  ProgramRun(const ProgramRun&) = delete;
  ProgramRun& operator=(const ProgramRun&) = delete;
  ~ProgramRun() {
    if (child_ > 0) reap();
  }

  Result<void> run() {
    COTERIE_CHECK(start());
    Instant active = os::monotonic_now();
    for (size_t unread = unread_bytes(); output_.reading >= 0 || !has_exited();) {
      if (options_.stop.stop_requested()) return fail(Fault::timed_out, "the pipe was stopped");
      COTERIE_TRY(got_output, exchange());
      const size_t unread_before = std::exchange(unread, unread_bytes());
      if (unread != unread_before || got_output) {
        active = os::monotonic_now();
      } else if (os::monotonic_now() - active > options_.timeout) {
        return failed(
            fmt::format("has neither read nor written anything for {:g} s, and was killed. It must "
                        "end when its "
                        "input ends; if it is only slow, raise --timeout",
                        options_.timeout.seconds()));
      }
    }
    const int status = reap();
    for (int round = 0; round < 16 && pass_on_errors(); ++round) continue;
    if (status != 0) return failed("has failed: " + os::describe_end(status));
    if (jq_complained_) return failed("has skipped a record because of the error above");
    if (unread_bytes() > 0) return failed("has ended before it had read all of its input");
    return line_.empty() ? Result<void>() : take_(line_);
  }

 private:
  static tl::unexpected<Error> failed(const std::string& how) {
    return fail(Fault::refused, "the program " + how);
  }

  // Our reading end of the input stays open. It shows what is left unread, and prevents SIGPIPE.
  Result<void> start() {
    if (const int failure = std::max({input_.failure, output_.failure, errors_.failure}))
      return fail(Fault::io, fmt::format("cannot start a process: {}", std::strerror(failure)));
    std::vector<char*> words;
    words.reserve(options_.command.size() + 1);
    for (const std::string& word : options_.command)
      words.push_back(const_cast<char*>(word.c_str()));
    words.push_back(nullptr);
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, input_.reading, STDIN_FILENO);
    ::posix_spawn_file_actions_adddup2(&actions, output_.writing, STDOUT_FILENO);
    ::posix_spawn_file_actions_adddup2(&actions, errors_.writing, STDERR_FILENO);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    sigset_t signals;
    ::sigemptyset(&signals);
    ::posix_spawnattr_setsigmask(&attributes, &signals);
    ::sigfillset(&signals);
    ::posix_spawnattr_setsigdefault(&attributes, &signals);
    ::posix_spawnattr_setflags(
        &attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    pid_t child = 0;
    const int failure =
        ::posix_spawnp(&child, words[0], &actions, &attributes, words.data(), environ);
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    if (failure != 0) {
      return fail(Fault::not_found,
                  fmt::format("cannot run '{}': {}", readable(words[0]), std::strerror(failure)));
    }
    child_ = child;
    PipeEnds::close(output_.writing);
    PipeEnds::close(errors_.writing);
    for (const int end : {input_.writing, output_.reading, errors_.reading})
      ::fcntl(end, F_SETFL, O_NONBLOCK);
    return {};
  }

  // Serves whichever of the three pipes is ready, so a full one blocks nothing. True: output has come.
  Result<bool> exchange() {
    pollfd events[] = {
        {input_.writing, POLLOUT, 0}, {output_.reading, POLLIN, 0}, {errors_.reading, POLLIN, 0}};
    ::poll(events, 3, output_.reading < 0 ? 1 : 50);
    if (events[0].revents != 0) {
      const ssize_t written = system_call(
          [&] { return ::write(input_.writing, unwritten_.data(), unwritten_.size()); });
      if (written > 0) unwritten_.remove_prefix(static_cast<size_t>(written));
      if (unwritten_.empty()) PipeEnds::close(input_.writing);
    }
    if (events[2].revents != 0) pass_on_errors();
    if (events[1].revents == 0) return false;
    const std::string_view output = read_some(output_.reading);
    COTERIE_CHECK(take_lines(output));
    return !output.empty();
  }

  std::string_view read_some(int& end) {
    if (end < 0) return {};
    const ssize_t size = system_call([&] { return ::read(end, buffer_.data(), buffer_.size()); });
    if (size == 0) PipeEnds::close(end);
    return {buffer_.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }

  Result<void> take_lines(std::string_view bytes) {
    for (size_t end = bytes.find('\n'); end != bytes.npos; end = bytes.find('\n')) {
      COTERIE_CHECK(take_(line_.append(bytes, 0, end)));
      line_.clear();
      bytes.remove_prefix(end + 1);
    }
    if (line_.append(bytes).size() <= 2 * record_bytes_max) return {};
    return fail(Fault::invalid, fmt::format("the program has written a line of more than {} MiB",
                                            2 * record_bytes_max >> 20));
  }

  bool pass_on_errors() {
    const std::string_view bytes = read_some(errors_.reading);
    if (bytes.empty()) return false;
    std::fwrite(bytes.data(), 1, bytes.size(), stderr);
    error_tail_ += bytes;
    jq_complained_ |= error_tail_.find(complaint_of_jq) != std::string::npos;
    error_tail_.erase(0, error_tail_.size() - std::min(error_tail_.size(), complaint_of_jq.size()));
    return true;
  }

  size_t unread_bytes() const {
    int waiting = 0;
    ::ioctl(input_.reading, FIONREAD, &waiting);
    return unwritten_.size() + static_cast<size_t>(waiting);
  }

  // Leaves the child to reap(), so that the number of its group cannot be given to another process.
  bool has_exited() const {
    siginfo_t info{};
    const int result =
        ::waitid(P_PID, static_cast<id_t>(child_), &info, WEXITED | WNOHANG | WNOWAIT);
    return result != 0 || info.si_pid != 0;
  }

  int reap() {
    ::kill(-child_, SIGKILL);
    int status = SIGKILL;
    system_call([&] { return ::waitpid(child_, &status, 0); });
    child_ = 0;
    return status;
  }

  const ProgramOptions& options_;
  std::string_view unwritten_;
  const LineTaker& take_;
  PipeEnds input_, output_, errors_;
  pid_t child_ = 0;
  std::string buffer_ = std::string(size_t{64} << 10, '\0');
  std::string line_, error_tail_;
  bool jq_complained_ = false;
};

}  // namespace

Result<void> run_program(const ProgramOptions& options, std::string_view input,
                         const LineTaker& take) {
  return ProgramRun(options, input, take).run();
}

std::vector<std::string> shell_command(const std::string& line) {
  if (::access("/bin/bash", X_OK) == 0) return {"/bin/bash", "-o", "pipefail", "-c", line};
  return {"/bin/sh", "-c", line};
}

}  // namespace coterie::pipe
