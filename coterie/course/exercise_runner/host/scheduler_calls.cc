// The system calls that a program on virtual time does not make itself. See scheduler.h.
#if defined(__x86_64__)
#include <algorithm>
#include <csignal>
#include <ctime>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/futex.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/time.h>
#include <sys/wait.h>

#include "coterie/course/exercise_runner/host/scheduler.h"
#include "coterie/course/exercise_runner/host/usage.h"

namespace coterie::exercise {

namespace {

// No two readings of a clock are equal, and a loop that watches the clock ends.
constexpr Duration time_of_a_call = microseconds(1);
// Runtimes doze for microseconds at a time, and each waking is a step of the simulator.
constexpr Duration wait_least = milliseconds(1);
// Then a thread that spins on the clock or on sched_yield lets others, and time, go on.
constexpr uint64_t calls_in_a_row_max = 1'000;
// A loop that only ever polls without waiting is made to wait, until input comes or this has passed.
constexpr uint64_t busy_polls_max = 100;
constexpr Duration busy_poll_wait = milliseconds(5);
constexpr uint64_t random_bytes_max = 1 << 16;  // of one call; callers ask for the rest
constexpr int64_t seconds_max = 4'000'000'000;  // a longer timeout is none
constexpr size_t scratch_bytes = 16;

// How a call that waits for descriptors, children or signals says for how long.
enum class Timeout : uint8_t { milliseconds, timespec, timeval, wait_options, none };
struct PollingCall {
  uint32_t number;
  Timeout timeout;
  size_t argument;
};
constexpr PollingCall polling_calls[] = {
    {SYS_poll, Timeout::milliseconds, 2},       {SYS_ppoll, Timeout::timespec, 2},
    {SYS_select, Timeout::timeval, 4},          {SYS_pselect6, Timeout::timespec, 4},
    {SYS_epoll_wait, Timeout::milliseconds, 3}, {SYS_epoll_pwait, Timeout::milliseconds, 3},
    {SYS_epoll_pwait2, Timeout::timespec, 3},   {SYS_rt_sigtimedwait, Timeout::timespec, 2},
    {SYS_wait4, Timeout::wait_options, 2},      {SYS_waitid, Timeout::wait_options, 3},
    {SYS_rt_sigsuspend, Timeout::none, 0},      {SYS_pause, Timeout::none, 0},
};

timespec timespec_of(int64_t ns) { return {ns / seconds(1).ns, ns % seconds(1).ns}; }

// A timespec, or with another `unit` a timeval. Nothing: for ever.
std::optional<Duration> read_time(const Tracee& tracee, uint64_t address,
                                  Duration unit = nanoseconds(1)) {
  const auto time = tracee.read<timespec>(address);
  if (address == 0 || time.tv_sec > seconds_max) return std::nullopt;
  return seconds(std::max<int64_t>(time.tv_sec, 0)) +
         unit * std::clamp<int64_t>(time.tv_nsec, 0, seconds(1).ns);
}

// Changes `call` into one that does not wait, and returns for how long it would have. `zeros`: the
// address of a time of zero.
std::optional<Duration> take_timeout(const Tracee& tracee, SystemCall& call, uint64_t zeros) {
  const auto* kind = std::ranges::find(polling_calls, call.number, &PollingCall::number);
  if (kind == std::end(polling_calls)) return Duration{};
  uint64_t& argument = call.arguments[kind->argument];
  switch (kind->timeout) {
    case Timeout::milliseconds:
      if (const auto ms = static_cast<int>(std::exchange(argument, 0)); ms >= 0)
        return milliseconds(ms);
      break;
    case Timeout::timespec:
      return read_time(tracee, std::exchange(argument, zeros));
    case Timeout::timeval:
      return read_time(tracee, std::exchange(argument, zeros), microseconds(1));
    case Timeout::wait_options:
      if ((std::exchange(argument, argument | WNOHANG) & WNOHANG) != 0) return Duration{};
      break;
    case Timeout::none:
      call = {SYS_ppoll, {0, 0, zeros, call.number == SYS_pause ? 0 : argument, sizeof(uint64_t)}};
      break;
  }
  return std::nullopt;
}

bool found_nothing(const Tracee& tracee, const SystemCall& call, int64_t result) {
  if (call.number == SYS_rt_sigtimedwait) return result == -EAGAIN;
  return result == 0 &&
         (call.number != SYS_waitid || tracee.read<siginfo_t>(call.arguments[2]).si_pid == 0);
}

// The sets of descriptors, which select() overwrites, by their address.
std::map<uint64_t, std::string> descriptor_sets(const Tracee& tracee, const SystemCall& call) {
  std::map<uint64_t, std::string> sets;
  if (call.number != SYS_select && call.number != SYS_pselect6) return sets;
  const size_t size = (size_t{static_cast<uint16_t>(call.arguments[0])} + 7) / 8;
  for (size_t i = 1; i <= 3; ++i)
    sets[call.arguments[i]] = tracee.read_bytes(call.arguments[i], size);
  return sets;
}

bool is_random_device(const struct stat& file) {
  return S_ISCHR(file.st_mode) && (file.st_rdev == makedev(1, 8) || file.st_rdev == makedev(1, 9));
}

uint32_t futex_bits(const SystemCall& call) {
  const int operation = static_cast<int>(call.arguments[1]) & FUTEX_CMD_MASK;
  const bool given = operation == FUTEX_WAIT_BITSET || operation == FUTEX_WAKE_BITSET;
  return given ? static_cast<uint32_t>(call.arguments[5]) : FUTEX_BITSET_MATCH_ANY;
}

bool futex_has_changed(const Tracee& tracee, const SystemCall& wait) {
  return tracee.read<uint32_t>(wait.arguments[0]) != static_cast<uint32_t>(wait.arguments[2]);
}

}  // namespace

CallFilter Scheduler::filter() {
  CallFilter filter;
  for (const uint32_t call :
       {SYS_clock_gettime, SYS_gettimeofday, SYS_time, SYS_getrandom, SYS_getpid,
        SYS_sched_getaffinity, SYS_sched_yield, SYS_nanosleep, SYS_clock_nanosleep, SYS_futex,
        SYS_read, SYS_readv, SYS_kill, SYS_tgkill, SYS_exit})
    filter.trace(call);
  for (const PollingCall& call : polling_calls) filter.trace(call.number);
  // These would wait in real time. Event loops do without them, as on an old kernel.
  filter.skip(SYS_timerfd_create, ENOSYS);
  filter.skip(SYS_io_uring_setup, ENOSYS);
  return filter;
}

Result<void> Scheduler::on_call(Thread& thread) {
  thread.call = thread.tracee.enter();
  if (std::exchange(thread.may_read, false)) return {};
  if (const auto result = answer(thread)) {
    clock_ = clock_ + time_of_a_call;
    if (thread.call.number == SYS_sched_yield) thread.state = State::ready;
    const bool spins = ++thread.calls >= calls_in_a_row_max;
    sleep(thread, State::sleeping, spins ? clock_ + wait_least : clock_, *result);
    return {};
  }
  const auto& arguments = thread.call.arguments;
  switch (thread.call.number) {
    case SYS_nanosleep:
      sleep(thread, State::sleeping, deadline_after(read_time(thread.tracee, arguments[0])), 0);
      return {};
    case SYS_clock_nanosleep: {
      const auto time = read_time(thread.tracee, arguments[2]);
      const bool absolute = (arguments[1] & TIMER_ABSTIME) != 0;
      sleep(thread, State::sleeping,
            absolute ? deadline_at(time, arguments[0]) : deadline_after(time), 0);
      return {};
    }
    case SYS_futex:
      on_futex(thread);
      return {};
    case SYS_read:
    case SYS_readv:
      return on_read(thread);
    case SYS_kill:
    case SYS_tgkill:
      return on_kill(thread);
    case SYS_exit:  // the end of a first thread is not reported while others live
      if (thread.tracee.id() == thread.process &&
          proc_number(thread.process, "status", "Threads:") > 1)
        thread.state = State::sleeping;
      return {};
    default:
      return on_poll(thread);
  }
}

std::optional<int64_t> Scheduler::answer(const Thread& thread) {
  const auto& arguments = thread.call.arguments;
  const auto reading = [&](uint64_t clock) { return timespec_of((clock_ + offset_of(clock)).ns); };
  const timespec wall = reading(CLOCK_REALTIME);
  switch (thread.call.number) {
    case SYS_clock_gettime:
      thread.tracee.write(arguments[1], reading(arguments[0]));
      return 0;
    case SYS_gettimeofday:
      thread.tracee.write(arguments[0], timeval{wall.tv_sec, wall.tv_nsec / 1'000});
      return 0;
    case SYS_time:
      thread.tracee.write(arguments[0], wall.tv_sec);
      return wall.tv_sec;
    case SYS_getrandom:
      return give_random_bytes(thread, arguments[0], arguments[1]);
    case SYS_getpid:
      return thread.shown_process;
    case SYS_sched_getaffinity:  // one processor, on every machine
      if (arguments[1] < sizeof(uint64_t)) return -EINVAL;
      thread.tracee.write(arguments[2], uint64_t{1});
      return sizeof(uint64_t);
    case SYS_sched_yield:
      return 0;
    default:
      return std::nullopt;
  }
}

int64_t Scheduler::give_random_bytes(const Thread& thread, uint64_t address, uint64_t size) {
  std::string bytes(std::min(size, random_bytes_max), '\0');
  for (char& byte : bytes) byte = static_cast<char>(random_.next());
  thread.tracee.write_bytes(address, bytes);
  return static_cast<int64_t>(bytes.size());
}

void Scheduler::sleep(Thread& thread, State state, Instant deadline, int64_t result) {
  thread.tracee.finish(result);
  if (deadline <= clock_) return;
  thread.state = state;
  thread.deadline = deadline;
  thread.busy_polls = 0;
}

void Scheduler::on_futex(Thread& thread) {
  const auto& arguments = thread.call.arguments;
  const int operation = static_cast<int>(arguments[1]) & FUTEX_CMD_MASK;
  if (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET) {
    if (futex_has_changed(thread.tracee, thread.call)) return thread.tracee.finish(-EAGAIN);
    const auto time = read_time(thread.tracee, arguments[3]);
    const int clock = (arguments[1] & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    const Instant deadline =
        operation == FUTEX_WAIT ? deadline_after(time) : deadline_at(time, clock);
    return sleep(thread, State::futex, deadline, -ETIMEDOUT);
  }
  // Waiters must expect to be woken for nothing, so those to be moved to another futex are woken.
  const bool all = operation == FUTEX_REQUEUE || operation == FUTEX_CMP_REQUEUE;
  if (!all && operation != FUTEX_WAKE && operation != FUTEX_WAKE_BITSET)
    return thread.tracee.finish(-ENOSYS);
  int woken = 0;
  for (Thread& other : threads_) {
    if (other.state != State::futex || other.process != thread.process ||
        other.call.arguments[0] != arguments[0] ||
        (futex_bits(other.call) & futex_bits(thread.call)) == 0)
      continue;
    other.tracee.finish(0);
    other.state = State::ready;
    woken += 1;
    if (!all && woken >= static_cast<int>(arguments[2])) break;
  }
  thread.tracee.finish(woken);
}

// At a thread's end the kernel clears a futex and wakes its waiters, of whom it knows nothing.
void Scheduler::wake_joiners(pid_t process) {
  for (Thread& thread : threads_) {
    if (thread.state != State::futex || thread.process != process ||
        !futex_has_changed(thread.tracee, thread.call))
      continue;
    thread.tracee.finish(0);
    thread.state = State::ready;
  }
}

Result<void> Scheduler::on_read(Thread& thread) {
  const auto& arguments = thread.call.arguments;
  const auto descriptor = static_cast<int>(arguments[0]);
  const pid_t id = thread.tracee.id();
  thread.repeats = false;
  struct stat file {};
  if (stat(fmt::format("/proc/{}/fd/{}", id, descriptor).c_str(), &file) != 0) return {};
  if (S_ISREG(file.st_mode) && file.st_size > 0) return {};
  if (is_random_device(file) && thread.call.number == SYS_read) {
    thread.tracee.finish(give_random_bytes(thread, arguments[1], arguments[2]));
    return {};
  }
  if ((proc_number(id, fmt::format("fdinfo/{}", descriptor), "flags:", 8) & O_NONBLOCK) != 0)
    return {};
  if (group_->is_input(file.st_dev, file.st_ino)) {
    if (!group_->has_unread_input()) thread.state = State::reading;
    return {};
  }
  const pollfd question{descriptor, POLLIN, 0};
  COTERIE_TRY(ready, call_instead(thread, {SYS_poll, {thread.scratch, 1, 0}},
                                  {reinterpret_cast<const char*>(&question), sizeof question}));
  thread.may_read = ready > 0;
  if (ready == 0) {
    poll_again_later(thread);
  } else {
    thread.tracee.repeat();
  }
  return {};
}

Result<void> Scheduler::on_poll(Thread& thread) {
  SystemCall immediate = thread.call;
  auto timeout = take_timeout(thread.tracee, immediate, thread.scratch);
  thread.busy_polls = timeout == Duration{} ? thread.busy_polls + 1 : 0;
  if (thread.busy_polls > busy_polls_max) timeout = busy_poll_wait;
  if (!std::exchange(thread.repeats, false)) thread.deadline = deadline_after(timeout);
  const auto sets = descriptor_sets(thread.tracee, thread.call);
  COTERIE_TRY(result, call_instead(thread, immediate));
  if (thread.state == State::ended) return {};
  if (!found_nothing(thread.tracee, thread.call, result) || thread.deadline <= clock_) {
    thread.tracee.finish(result);
  } else {
    for (const auto& [address, bytes] : sets) thread.tracee.write_bytes(address, bytes);
    poll_again_later(thread);
  }
  return {};
}

void Scheduler::poll_again_later(Thread& thread) {
  thread.tracee.repeat();
  thread.repeats = true;
  thread.state = State::polling;
  thread.polled_at = changes_;
}

Result<void> Scheduler::on_kill(Thread& thread) {
  SystemCall real = thread.call;
  for (const Thread& other : threads_) {
    if (other.shown_process == static_cast<pid_t>(thread.call.arguments[0]))
      real.arguments[0] = static_cast<uint64_t>(other.process);
  }
  COTERIE_TRY(result, call_instead(thread, real));
  thread.tracee.finish(result);
  const size_t whom = real.number == SYS_tgkill ? 1 : 0;
  Thread* target = find(static_cast<pid_t>(real.arguments[whom]));
  if (result == 0 && target != nullptr && real.arguments[whom + 1] != 0) interrupt(*target);
  return {};
}

// Lets a waiting thread take a signal. One that polls does so when it repeats its call.
void Scheduler::interrupt(Thread& thread) {
  const SystemCall& call = thread.call;
  const bool sleeps = thread.state == State::sleeping &&
                      (call.number == SYS_nanosleep || call.number == SYS_clock_nanosleep);
  if (sleeps && (call.number == SYS_nanosleep || (call.arguments[1] & TIMER_ABSTIME) == 0)) {
    const int64_t left_ns = std::max(thread.deadline - clock_, Duration{}).ns;
    thread.tracee.write(call.arguments[call.number == SYS_nanosleep ? 1 : 3], timespec_of(left_ns));
  }
  if (sleeps || thread.state == State::futex) {
    thread.tracee.finish(-EINTR);
    thread.state = State::ready;
  } else if (thread.state == State::reading) {
    thread.tracee.repeat();
    thread.state = State::ready;
  }
}

Result<int64_t> Scheduler::call_instead(Thread& thread, const SystemCall& call,
                                        std::string scratch) {
  const std::string borrowed = thread.tracee.read_bytes(thread.scratch, scratch_bytes);
  scratch.resize(scratch_bytes);
  thread.tracee.write_bytes(thread.scratch, scratch);
  thread.tracee.begin_instead(call);
  COTERIE_TRY(status, await_stop(thread));
  if (!status) return -ESRCH;
  thread.tracee.write_bytes(thread.scratch, borrowed);
  return thread.tracee.result();
}

Duration Scheduler::offset_of(uint64_t clock) const {
  const auto id = static_cast<clockid_t>(clock);
  const bool wall = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE || id == CLOCK_TAI;
  return wall ? wall_offset_ : Duration{};
}

Instant Scheduler::deadline_after(std::optional<Duration> timeout) const {
  if (!timeout) return Instant::never();
  return timeout->ns <= 0 ? clock_ : clock_ + std::max(*timeout, wait_least);
}

Instant Scheduler::deadline_at(std::optional<Duration> time, uint64_t clock) const {
  if (!time) return Instant::never();
  return deadline_after(Instant{time->ns} - offset_of(clock) - clock_);
}

}  // namespace coterie::exercise
#endif
