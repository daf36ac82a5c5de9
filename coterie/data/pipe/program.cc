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
#include <sys/ioctl.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/record.h"
#include "coterie/os/child.h"
#include "coterie/os/descriptor.h"
#include "coterie/os/process.h"

namespace coterie::pipe {

namespace {

// jq goes on after an error in one record, and exits with 0 unless that record was the last.
constexpr std::string_view complaint_of_jq = "jq: error";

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
    for (size_t unread = unread_bytes(); output_.read_end.is_open() || !has_exited();) {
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
  static std::unexpected<Error> failed(const std::string& how) {
    return fail(Fault::refused, "the program " + how);
  }

  // Our reading end of the input stays open. It shows what is left unread, and prevents SIGPIPE.
  Result<void> start() {
    for (os::Pipe* pipe : {&input_, &output_, &errors_}) {
      if (const int error = pipe->open())
        return fail(Fault::io, fmt::format("cannot start a process: {}", std::strerror(error)));
    }
    const pid_t child = os::start_child({.command = options_.command,
                                         .input = input_.read_end.fd(),
                                         .output = output_.write_end.fd(),
                                         .errors = errors_.write_end.fd()});
    if (child < 0) {
      return fail(Fault::not_found,
                  fmt::format("cannot run '{}': {}", readable(options_.command.front()),
                              std::strerror(-child)));
    }
    child_ = child;
    output_.write_end.reset();
    errors_.write_end.reset();
    for (const int end : {input_.write_end.fd(), output_.read_end.fd(), errors_.read_end.fd()})
      ::fcntl(end, F_SETFL, O_NONBLOCK);
    return {};
  }

  // Serves whichever of the three pipes is ready, so a full one blocks nothing. True: output has come.
  Result<bool> exchange() {
    pollfd events[] = {{input_.write_end.fd(), POLLOUT, 0},
                       {output_.read_end.fd(), POLLIN, 0},
                       {errors_.read_end.fd(), POLLIN, 0}};
    ::poll(events, 3, output_.read_end.is_open() ? 50 : 1);
    if (events[0].revents != 0) {
      const ssize_t written = system_call(
          [&] { return ::write(input_.write_end.fd(), unwritten_.data(), unwritten_.size()); });
      if (written > 0) unwritten_.remove_prefix(static_cast<size_t>(written));
      if (unwritten_.empty()) input_.write_end.reset();
    }
    if (events[2].revents != 0) pass_on_errors();
    if (events[1].revents == 0) return false;
    const std::string_view output = read_some(output_.read_end);
    COTERIE_CHECK(take_lines(output));
    return !output.empty();
  }

  std::string_view read_some(os::Descriptor& end) {
    if (!end.is_open()) return {};
    const ssize_t size =
        system_call([&] { return ::read(end.fd(), buffer_.data(), buffer_.size()); });
    if (size == 0) end.reset();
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
    const std::string_view bytes = read_some(errors_.read_end);
    if (bytes.empty()) return false;
    std::fwrite(bytes.data(), 1, bytes.size(), stderr);
    error_tail_ += bytes;
    jq_complained_ |= error_tail_.find(complaint_of_jq) != std::string::npos;
    error_tail_.erase(0, error_tail_.size() - std::min(error_tail_.size(), complaint_of_jq.size()));
    return true;
  }

  size_t unread_bytes() const {
    int waiting = 0;
    ::ioctl(input_.read_end.fd(), FIONREAD, &waiting);
    return unwritten_.size() + static_cast<size_t>(waiting);
  }

  // Leaves the child to reap(), so that the number of its group cannot be given to another process.
  bool has_exited() const {
    return os::watch_child(child_, {}).kind != os::ChildOutcome::unfinished;
  }

  int reap() {
    ::kill(-child_, SIGKILL);
    return os::reap(std::exchange(child_, 0)).value_or(SIGKILL);
  }

  const ProgramOptions& options_;
  std::string_view unwritten_;
  const LineTaker& take_;
  os::Pipe input_, output_, errors_;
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
