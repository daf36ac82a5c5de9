// See child.h. The terminal is handled as a shell with job control does it (the GNU C Library's
// manual, "Implementing a Job Control Shell").
#include "cli/recipes/child.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <mutex>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/recipes/watchdog.h"
#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/os/child.h"
#include "coterie/os/descriptor.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

std::vector<std::string> child_environment(const ChildOptions& options) {
  constexpr size_t value_bytes_max = 32 * 1024;
  std::vector<std::string> all;
  for (char** one = environ; *one != nullptr; ++one) all.emplace_back(*one);
  for (const auto& [name, value] : options.environment) {
    const std::string plain = name + "=";
    const std::string escaped = name + "_ESCAPED=";
    std::erase_if(all, [&](const std::string& one) {
      return one.starts_with(plain) || one.starts_with(escaped);
    });
    const bool fits = value.size() <= value_bytes_max && value.find('\0') == std::string::npos;
    all.push_back(plain + (fits ? value : readable(value, value_bytes_max / 8)));
    if (!fits) all.push_back(escaped + "1");
  }
  return all;
}

std::unexpected<Error> cannot_start_child(int reason) {
  return fail(Fault::io, fmt::format("cannot start a process: {}", std::strerror(reason)));
}

// One call of run_child().
class ChildRun {
 public:
  explicit ChildRun(const ChildOptions& options) : options_(options) {}
  ~ChildRun() { close_childs_ends(); }

  Result<ChildEnd> run() {
    COTERIE_CHECK(open_descriptors());
    std::optional<Signals::Listener> listener;
    if (options_.signals != nullptr)
      listener.emplace(*options_.signals, [this](int signal) { hear(signal); });
    if (!may_start()) return end_;
    COTERIE_CHECK(start());
    const std::stop_callback on_stop(options_.stop, [this] { stop(ChildEnd::Cause::stopped); });
    const std::stop_callback on_loss(options_.lease ? options_.lease->lost : std::stop_token(),
                                     [this] { stop(ChildEnd::Cause::lease_lost); });
    follow();
    os::reap(watchdog_);
    listener.reset();
    const bool had_terminal = take_terminal(end_.signal != 0);
    if (fork_error_ != 0) return cannot_start_child(fork_error_);
    if (end_.signal == SIGINT && options_.signals != nullptr) {
      end_.interrupted_alone = had_terminal && options_.signals->received() == 0;
      end_.interrupted_at_terminal =
          end_.interrupted_alone || options_.signals->interrupted_at_terminal();
    }
    return std::move(end_);
  }

 private:
  static Result<void> open_pipe(os::Descriptor& ours, int& childs) {
    os::Pipe pipe;
    if (const int error = pipe.open(); error != 0) return cannot_start_child(error);
    ours = std::move(pipe.read_end);
    childs = pipe.write_end.release();
    ::fcntl(ours.fd(), F_SETFL, O_NONBLOCK);
    return {};
  }

  Result<void> open_descriptors() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
      return cannot_start_child(errno);
    socket_ = os::Descriptor(ends[0]);
    plan_.socket = ends[1];
    if (options_.output_max) COTERIE_CHECK(open_pipe(output_, plan_.output));
    if (options_.error_tail_max > 0) COTERIE_CHECK(open_pipe(errors_, plan_.errors));
    if (!options_.input) {
      if (options_.signals != nullptr)
        terminal_ = os::Descriptor(::open("/dev/tty", O_RDWR | O_CLOEXEC));
      return {};
    }
    // Unlike a pipe, a file in memory cannot block us, and cannot end early if we die.
    plan_.input = ::memfd_create("input", MFD_CLOEXEC);
    if (plan_.input < 0) return cannot_start_child(errno);
    if (const int error = os::write_all(plan_.input, *options_.input); error != 0)
      return cannot_start_child(error);
    ::lseek(plan_.input, 0, SEEK_SET);
    return {};
  }

  void close_childs_ends() {
    for (int* descriptor : {&plan_.socket, &plan_.input, &plan_.output, &plan_.errors}) {
      if (*descriptor >= 0) ::close(std::exchange(*descriptor, -1));
    }
  }

  // A little before the end of the lease, because KILL takes time too.
  Instant kill_time() const {
    if (!options_.lease) return Instant::never();
    const Instant until = options_.lease->valid_until();
    // A lease that is lost may give any time in the past.
    return std::max(until, Instant{0}) - std::min(milliseconds(100), options_.grace / 4);
  }

  // A lease whose grant was slow to arrive has little time left until its first renewal.
  bool may_start() {
    while (true) {
      const Instant now = client::now();
      if (options_.signals != nullptr && options_.signals->received() != 0) {
        end_.signal = options_.signals->received();
        end_.status = 128 + end_.signal;
        return false;
      }
      if (options_.stop.stop_requested()) {
        end_.cause = ChildEnd::Cause::stopped;
      } else if (options_.lease && (options_.lease->lost.stop_requested() || now >= kill_time())) {
        end_.cause = ChildEnd::Cause::lease_lost;
      } else if (now + options_.grace + options_.grace / 4 < kill_time()) {
        return true;
      } else {
        ::poll(nullptr, 0, 10);
        continue;
      }
      end_.status = 128 + SIGTERM;
      return false;
    }
  }

  Result<void> start() {
    const std::vector<std::string> variables = child_environment(options_);
    const std::vector<char*> environment = os::exec_pointers(variables);
    const std::vector<char*> command = os::exec_pointers(options_.command);
    // In a script or a pipeline, others share our place in the foreground. The child then gets the
    // terminal only when it tries to use it.
    uses_terminal_ = in_foreground(::getpgrp()) && ::getpgrp() == ::getpid() &&
                     ::isatty(STDIN_FILENO) != 0 && ::isatty(STDOUT_FILENO) != 0;
    if (uses_terminal_) remember_modes();
    plan_.kill_at = kill_time();
    plan_.grace = options_.grace;
    WatchdogPlan plan = plan_;
    plan.command = command.data();
    plan.environment = environment.data();
    plan.terminal = uses_terminal_ ? terminal_.fd() : -1;
    watchdog_ = os::fork_without_signals();
    if (watchdog_ == 0) become_watchdog(plan);
    if (watchdog_ < 0) return cannot_start_child(-watchdog_);
    close_childs_ends();
    return {};
  }

  void stop(ChildEnd::Cause cause) const {
    send_watchdog_message(socket_.fd(), WatchdogMessage::stop, static_cast<int64_t>(cause));
  }

  void follow() {
    Instant timeout_at = options_.timeout ? client::now() + *options_.timeout : Instant::never();
    while (read_messages()) {
      read_output();
      pass_on_errors();
      const Instant now = client::now();
      if (now >= timeout_at) {
        stop(ChildEnd::Cause::timed_out);
        timeout_at = Instant::never();
      }
      if (const Instant time = kill_time(); time > plan_.kill_at) {
        plan_.kill_at = time;
        send_watchdog_message(socket_.fd(), WatchdogMessage::kill_at, time.ns);
      }
      if (now >= plan_.kill_at) {  // in case it is the watchdog that has been stopped
        if (end_.cause == ChildEnd::Cause::itself && !stopping_)
          end_.cause = ChildEnd::Cause::lease_lost;
        if (child_ > 0) ::kill(-child_, SIGKILL);
        ::kill(watchdog_, SIGCONT);
      }
      // Renewals are passed on the more promptly, the nearer the watchdog is to acting.
      const Duration time = std::min((plan_.kill_at - options_.grace - now) / 4, timeout_at - now);
      pollfd events[] = {
          {socket_.fd(), POLLIN, 0}, {output_.fd(), POLLIN, 0}, {errors_.fd(), POLLIN, 0}};
      ::poll(events, 3, static_cast<int>(std::clamp<int64_t>(time.ms(), 5, 1000)));
    }
    read_output();
    pass_on_errors();
  }

  // Returns whether more will come.
  bool read_messages() {
    while (true) {
      WatchdogMessage message;
      const ssize_t size = ::recv(socket_.fd(), &message, sizeof message, MSG_DONTWAIT);
      if (size < 0 && errno == EAGAIN) return true;
      // ECONNRESET only says that the watchdog has left a message unread. Its own are still there.
      if (size < 0 && (errno == ECONNRESET || errno == EINTR)) continue;
      if (size <= 0) {  // the watchdog was killed, and the child with it
        if (child_ > 0) ::kill(-child_, SIGKILL);
        message = {WatchdogMessage::ended, SIGKILL};
      }
      const int value = static_cast<int>(message.value);
      const std::lock_guard lock(mutex_);
      switch (message.kind) {
        case WatchdogMessage::started:
          child_ = value;
          break;
        case WatchdogMessage::exec_failed:
          end_.cause = ChildEnd::Cause::not_started;
          end_.problem = fmt::format("cannot run '{}': {}", readable(options_.command.front()),
                                     std::strerror(value));
          break;
        case WatchdogMessage::suspended:
          on_suspension(value);
          break;
        case WatchdogMessage::stopping:
          stopping_ = true;
          if (end_.problem.empty()) end_.cause = static_cast<ChildEnd::Cause>(value);
          break;
        case WatchdogMessage::fork_failed:
          fork_error_ = value;
          return false;
        default:
          end_.signal = WIFSIGNALED(value) ? WTERMSIG(value) : 0;
          end_.status = WIFSIGNALED(value) ? 128 + end_.signal : WEXITSTATUS(value);
          return false;
      }
    }
  }

  // Reads at most what a pipe can hold, so that a child that writes without end delays no renewal.
  void read_output() {
    char bytes[65536];
    for (int round = 0; round < 16 && output_.is_open(); ++round) {
      const ssize_t size = system_call([&] { return ::read(output_.fd(), bytes, sizeof bytes); });
      if (size == 0) output_.reset();
      if (size <= 0) return;
      const size_t room = *options_.output_max - end_.output.size();
      end_.output.append(bytes, std::min(room, static_cast<size_t>(size)));
      if (static_cast<size_t>(size) > room) end_.output_is_cut = true;
    }
  }

  void pass_on_errors() {
    if (!errors_.is_open()) return;
    char bytes[65536];  // what a pipe holds
    const ssize_t size = system_call([&] { return ::read(errors_.fd(), bytes, sizeof bytes); });
    if (size == 0) errors_.reset();
    if (size <= 0) return;
    std::fwrite(bytes, 1, static_cast<size_t>(size), stderr);
    std::string& tail = end_.error_tail.append(bytes, static_cast<size_t>(size));
    tail.erase(0, tail.size() - std::min(tail.size(), options_.error_tail_max));
  }

  // In the thread of Signals.
  void hear(int signal) {
    const std::lock_guard lock(mutex_);
    if (signal == SIGTSTP) take_terminal();
    if (signal == SIGCONT && uses_terminal_) give_terminal();
    send_watchdog_message(socket_.fd(), WatchdogMessage::forward, signal);
  }

  // When the terminal stops the child, our own job must stop too, so that the shell takes over.
  void on_suspension(int signal) {
    if (!terminal_.is_open()) return;
    if (signal != SIGTTIN && signal != SIGTTOU) {
      if (take_terminal()) ::kill(0, SIGTSTP);
      return;
    }
    uses_terminal_ = true;
    if (give_terminal()) {
      send_watchdog_message(socket_.fd(), WatchdogMessage::forward, SIGCONT);
    } else {
      ::kill(0, signal);
    }
  }

  bool in_foreground(pid_t group) const {
    return terminal_.is_open() && group > 0 && ::tcgetpgrp(terminal_.fd()) == group;
  }

  void remember_modes() {
    if (termios modes{}; !modes_ && ::tcgetattr(terminal_.fd(), &modes) == 0) modes_ = modes;
  }

  bool give_terminal() {
    if (child_ > 0 && in_foreground(::getpgrp())) {
      remember_modes();
      ::tcsetpgrp(terminal_.fd(), child_);
    }
    return in_foreground(child_);
  }

  // Returns whether the child had it. A child that is killed may leave it in raw mode, and the shell
  // repairs that only if its own child is killed.
  bool take_terminal(bool repair = false) const {
    if (!in_foreground(child_)) return false;
    sigset_t background_write;
    sigset_t before;
    ::sigemptyset(&background_write);
    ::sigaddset(&background_write, SIGTTOU);
    ::pthread_sigmask(SIG_BLOCK, &background_write, &before);
    ::tcsetpgrp(terminal_.fd(), ::getpgrp());
    if (repair && modes_) ::tcsetattr(terminal_.fd(), TCSANOW, &*modes_);
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return true;
  }

  const ChildOptions& options_;
  WatchdogPlan plan_;
  ChildEnd end_;
  os::Descriptor socket_, output_, errors_, terminal_;
  pid_t watchdog_ = 0;
  int fork_error_ = 0;
  bool stopping_ = false;
  std::mutex mutex_;  // for the terminal, and for writes to child_
  pid_t child_ = 0;
  std::optional<termios> modes_;  // from before the child had the terminal
  std::atomic<bool> uses_terminal_ = false;
};

}  // namespace

int ChildEnd::exit_code() const { return cause == Cause::lease_lost ? exit_lease_lost : status; }

std::string ChildEnd::describe() const {
  if (cause == Cause::not_started) return problem;
  if (cause == Cause::lease_lost) return "was stopped, because its lease was lost or not renewed";
  if (cause == Cause::timed_out) return "was stopped, because it took too long";
  if (cause == Cause::stopped) return "was stopped";
  if (signal != 0) return fmt::format("was killed by signal {} ({})", signal, ::strsignal(signal));
  return fmt::format("exited with code {}", status);
}

Result<ChildEnd> run_child(const ChildOptions& options) { return ChildRun(options).run(); }

int end_like_child(const std::string& who, const ChildEnd& end) {
  if (end.cause == ChildEnd::Cause::not_started) {
    fmt::print(stderr, "{}: {}\n", who, end.problem);
  } else if (end.cause != ChildEnd::Cause::itself) {
    fmt::print(stderr, "{}: the command {}\n", who, end.describe());
  } else if (end.interrupted_at_terminal) {
    die_of_interrupt(end.interrupted_alone);
  }
  return end.exit_code();
}

}  // namespace coterie::cli
