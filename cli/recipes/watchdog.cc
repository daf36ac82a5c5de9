// See watchdog.h.
#include "cli/recipes/watchdog.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/recipes/child.h"
#include "coterie/client/client.h"

namespace coterie::cli {

namespace {

[[noreturn]] void become_child(const WatchdogPlan& plan, pid_t watchdog) {
  ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != watchdog) ::_exit(exit_software);
  send_watchdog_message(plan.socket, WatchdogMessage::started, ::getpid());
  if (plan.terminal >= 0) ::tcsetpgrp(plan.terminal, ::getpid());
  if (plan.input >= 0) ::dup2(plan.input, STDIN_FILENO);
  if (plan.output >= 0) ::dup2(plan.output, STDOUT_FILENO);
  if (plan.errors >= 0) ::dup2(plan.errors, STDERR_FILENO);
  restore_default_signals();
  std::signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::execvpe(plan.command[0], plan.command, plan.environment);
  const int reason = errno;
  send_watchdog_message(plan.socket, WatchdogMessage::exec_failed, reason);
  ::_exit(reason == ENOENT ? exit_no_command : exit_cannot_execute);
}

class Watchdog {
 public:
  // Its socket is descriptor 0.
  Watchdog(const WatchdogPlan& plan, pid_t child, pid_t parents_group)
      : child_(child), parents_group_(parents_group), kill_at_(plan.kill_at), grace_(plan.grace) {
    sigset_t ended;
    ::sigemptyset(&ended);
    ::sigaddset(&ended, SIGCHLD);
    events_[1].fd = ::signalfd(-1, &ended, SFD_NONBLOCK);
    // Unlike the timeout of poll(), this timer counts the time in which the machine is suspended.
    events_[2].fd = ::timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK);
  }

  // Returns the child's status.
  int run() {
    // Descendants of other processes end without a signal to us.
    constexpr Duration look_again = milliseconds(20);
    // What KILL has not ended by then is a zombie, or hangs in the kernel.
    constexpr Duration patience = seconds(2);
    while (true) {
      read_messages();
      reap();
      const Instant now = client::now();
      // After a suspension of the machine, the child may have been the first to continue and to end.
      if (now >= kill_at_) stop(ChildEnd::Cause::lease_lost);
      if (status_ && (!signal_all(0) || (stopping_ && now - patience > kill_at_))) return *status_;
      if (status_) stop(ChildEnd::Cause::itself);
      if (now >= kill_at_ - grace_) stop(ChildEnd::Cause::lease_lost);
      if (now >= kill_at_) signal_all(SIGKILL);
      Duration time = stopping_ ? look_again : std::min(kill_at_ - grace_, now + seconds(60)) - now;
      if (now < kill_at_) time = std::min(time, kill_at_ - now);
      sleep(time);
    }
  }

 private:
  void read_messages() {
    WatchdogMessage message;
    while (events_[0].fd >= 0) {
      const ssize_t size = ::recv(0, &message, sizeof message, MSG_DONTWAIT);
      if (size < 0 && errno == EAGAIN) return;
      if (size <= 0) {  // `coterie` has died, and nobody renews the lease
        events_[0].fd = -1;
        stop(ChildEnd::Cause::lease_lost);
      } else if (message.kind == WatchdogMessage::kill_at && !stopping_) {
        kill_at_ = Instant{message.value};
      } else if (message.kind == WatchdogMessage::stop) {
        stop(static_cast<ChildEnd::Cause>(message.value));
      } else if (message.kind == WatchdogMessage::forward && !status_) {
        forward(static_cast<int>(message.value));
      }
    }
  }

  void forward(int signal) const {
    // USR1 and USR2 mean something to the command, but would end its helpers.
    ::kill(signal == SIGUSR1 || signal == SIGUSR2 ? child_ : -child_, signal);
    if (signal == SIGTERM || signal == SIGINT || signal == SIGHUP || signal == SIGQUIT)
      ::kill(-child_, SIGCONT);
  }

  void reap() {
    signalfd_siginfo ignored;
    while (::read(events_[1].fd, &ignored, sizeof ignored) > 0) {
    }
    int status = 0;
    for (pid_t pid = 0; (pid = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
      if (pid != child_) continue;
      if (!WIFSTOPPED(status)) {
        status_ = status;
        if (stopping_) signal_orphans(SIGTERM);  // we have only now inherited them
      } else if (!stopping_) {
        send_watchdog_message(0, WatchdogMessage::suspended, WSTOPSIG(status));
      }
    }
  }

  void stop(ChildEnd::Cause cause) {
    if (stopping_) return;
    stopping_ = true;
    kill_at_ = std::min(kill_at_, client::now() + grace_);
    signal_all(SIGTERM);
    signal_all(SIGCONT);
    send_watchdog_message(0, WatchdogMessage::stopping, static_cast<int64_t>(cause));
  }

  // Returns whether there was anybody.
  bool signal_all(int signal) const {
    bool found = ::kill(-child_, signal) == 0;
    if (!status_ && ::getpgid(child_) != child_) found |= ::kill(child_, signal) == 0;
    return signal_orphans(signal) || found;
  }

  // Likewise for the groups of the orphans that we have inherited: `timeout` and interactive shells
  // start groups of their own. A daemon, which has left the session, is spared.
  bool signal_orphans(int signal) const {
    bool found = false;
    const int list = ::open("/proc/thread-self/children", O_RDONLY);
    if (list < 0) return found;
    char text[512];
    pid_t pid = 0;
    for (ssize_t size = 0; (size = ::read(list, text, sizeof text)) > 0;) {
      for (ssize_t i = 0; i < size; ++i) {
        if (text[i] != ' ') {
          pid = pid * 10 + (text[i] - '0');
          continue;
        }
        const pid_t group = ::getpgid(pid);
        if (pid != child_ && group > 1 && group != child_ && ::getsid(pid) == ::getsid(0)) {
          const bool is_ours = group == parents_group_ || group == ::getpid();
          found |= ::kill(is_ours ? pid : -group, signal) == 0;
        }
        pid = 0;
      }
    }
    ::close(list);
    return found;
  }

  void sleep(Duration time) {
    const int64_t ns = std::max<int64_t>(time.ns, 1);
    const itimerspec timer{{}, {ns / 1'000'000'000, ns % 1'000'000'000}};
    ::timerfd_settime(events_[2].fd, 0, &timer, nullptr);
    ::poll(events_, 3, static_cast<int>(time.ms() + 1));
  }

  pid_t child_;
  pid_t parents_group_;
  Instant kill_at_;
  Duration grace_;
  pollfd events_[3] = {{0, POLLIN, 0}, {-1, POLLIN, 0}, {-1, POLLIN, 0}};
  bool stopping_ = false;
  std::optional<int> status_;
};

}  // namespace

void send_watchdog_message(int socket, WatchdogMessage::Kind kind, int64_t value) {
  const WatchdogMessage message{kind, value};
  ::send(socket, &message, sizeof message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void become_watchdog(const WatchdogPlan& plan) {
  // Signals for the group of `coterie`, or for all processes of that name, must not reach us.
  const pid_t parents_group = ::getpgrp();
  ::setpgid(0, 0);
  ::prctl(PR_SET_NAME, "coterie-guard");
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::signal(SIGCHLD, SIG_DFL);
  const pid_t self = ::getpid();
  const pid_t child = ::_Fork();
  if (child == 0) become_child(plan, self);
  if (child < 0) {
    send_watchdog_message(plan.socket, WatchdogMessage::fork_failed, errno);
    ::_exit(0);
  }
  ::setpgid(child, child);
  // Our copies would keep connections, and the sockets of other watchdogs, open.
  ::dup2(plan.socket, 0);
  ::closefrom(1);
  send_watchdog_message(0, WatchdogMessage::ended, Watchdog(plan, child, parents_group).run());
  ::_exit(0);
}

}  // namespace coterie::cli
