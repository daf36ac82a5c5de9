// See scheduler.h.
#if defined(__x86_64__)
#include "coterie/course/exercise_runner/host/scheduler.h"

#include <algorithm>
#include <csignal>

#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/course/exercise_runner/host/usage.h"
#include "coterie/os/process.h"

namespace coterie::exercise {

namespace {

constexpr int64_t trace_options = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACEEXEC |
                                  PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK |
                                  PTRACE_O_TRACESYSGOOD;
constexpr int64_t real_process_max = 1 << 22;  // PID_MAX_LIMIT

int event_of(int status) { return status >> 16; }

// Whether the call goes on after a signal's handler, as under SA_RESTART.
bool restarts(const SystemCall& call) {
  return call.number == SYS_read || call.number == SYS_readv || call.number == SYS_wait4 ||
         call.number == SYS_waitid;
}

}  // namespace

Scheduler::Scheduler(Now now, uint64_t seed)
    : random_(seed),
      clock_(now.monotonic),
      wall_offset_(milliseconds(now.wall.ms) - Duration{now.monotonic.ns}) {}

Result<void> Scheduler::launch(const Command& command) {
  const CallFilter calls = filter();
  const auto prepare = [&] {
    personality(ADDR_NO_RANDOMIZE);  // tables that hash addresses keep their order
    if (!CallFilter().install() || ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0) _exit(1);
    raise(SIGSTOP);
    calls.install();
    prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  };
  COTERIE_TRY(group, ProcessGroup::start(command, prepare));
  group_ = std::move(group);
  COTERIE_TRY(first, group_->await_event());
  if (!WIFSTOPPED(first.status) ||
      ptrace(PTRACE_SETOPTIONS, first.thread, nullptr, trace_options) != 0 ||
      // Until its exec the child has this constant at the same address.
      Tracee(first.thread).read<int64_t>(reinterpret_cast<uint64_t>(&trace_options)) !=
          trace_options) {
    return fail(
        Fault::io,
        "cannot be traced: --protocol maelstrom needs ptrace, seccomp and "
        "process_vm_readv, which a debugger, an emulator or the rules of this system may forbid");
  }
  threads_.push_back({Tracee(first.thread), first.thread, new_shown_process()});
  return {};
}

Result<Instant> Scheduler::run(Instant now) {
  clock_ = std::max(clock_, now);
  while (true) {
    if (group_->feed()) changes_ += 1;
    const auto next = std::find_if(threads_.begin(), threads_.end(),
                                   [&](const Thread& thread) { return can_run(thread, now); });
    if (next == threads_.end()) break;
    COTERIE_CHECK(run_until_it_waits(*next));
    threads_.splice(threads_.end(), threads_, next);
    threads_.remove_if([](const Thread& thread) { return thread.state == State::ended; });
  }
  COTERIE_CHECK(group_->collect());
  Instant earliest = Instant::never();
  for (const Thread& thread : threads_) earliest = std::min(earliest, thread.deadline);
  return earliest;
}

bool Scheduler::can_run(const Thread& thread, Instant now) const {
  return thread.state == State::ready || thread.deadline <= now ||
         (thread.state == State::polling && thread.polled_at != changes_) ||
         (thread.state == State::reading && group_->has_unread_input());
}

Result<void> Scheduler::run_until_it_waits(Thread& thread) {
  if (thread.state != State::ready) thread.calls = 0;
  thread.state = State::running;
  while (thread.state == State::running) {
    if (!thread.repeats) {
      changes_ += 1;
      thread.deadline = Instant::never();
    }
    thread.tracee.resume(std::exchange(thread.signal, 0));
    COTERIE_TRY(status, await_stop(thread));
    if (!status) break;
    const int event = event_of(*status);
    if (event == PTRACE_EVENT_SECCOMP) {
      COTERIE_CHECK(on_call(thread));
    } else if (event == PTRACE_EVENT_EXEC) {
      on_exec(thread);
    } else if (event != 0) {
      COTERIE_CHECK(on_new_thread(thread, event == PTRACE_EVENT_VFORK));
    } else {
      on_signal(thread, WSTOPSIG(*status));
    }
  }
  return {};
}

Result<std::optional<int>> Scheduler::await_stop(Thread& thread) {
  while (thread.state != State::ended) {
    if (const auto stop = stops_.extract(thread.tracee.id())) return stop.mapped();
    COTERIE_CHECK(take_event());
  }
  // Its whole process ends with it, the first thread last: nobody runs before that.
  while (thread.call.number != SYS_exit && find(thread.process) != nullptr) {
    COTERIE_CHECK(take_event());
  }
  wake_joiners(thread.process);
  return std::nullopt;
}

Result<void> Scheduler::take_event() {
  COTERIE_TRY(event, group_->await_event());
  Thread* thread = find(event.thread);
  if (WIFSTOPPED(event.status)) {
    stops_[event.thread] = event.status;
    if (event_of(event.status) != PTRACE_EVENT_EXEC || thread == nullptr) return {};
    // A thread that execs takes the number of the first one, which ends without an event.
    if (Thread* former = find(thread->tracee.event_thread());
        former != nullptr && former != thread) {
      thread->state = State::ended;
      former->tracee = Tracee(event.thread);
    }
    return {};
  }
  if (event.thread == group_->leader()) {
    COTERIE_CHECK(group_->collect());
    return fail(Fault::refused, os::describe_end(event.status));
  }
  if (thread == nullptr) return {};
  thread->state = State::ended;
  release_vfork_parent(*thread);
  changes_ += 1;
  return {};
}

Result<void> Scheduler::on_new_thread(Thread& parent, bool vfork) {
  const pid_t id = parent.tracee.event_thread();
  const auto process = static_cast<pid_t>(proc_number(id, "status", "Tgid:"));
  const pid_t shown = process == parent.process ? parent.shown_process : new_shown_process();
  threads_.push_back({Tracee(id), process, shown, parent.scratch});
  if (vfork) {
    threads_.back().vfork_parent = parent.tracee.id();
    parent.state = State::sleeping;
  }
  COTERIE_CHECK(await_stop(threads_.back()));
  return {};
}

void Scheduler::on_exec(Thread& thread) {
  thread.scratch = thread.tracee.hide_vdso();
  give_random_bytes(thread, thread.scratch, 16);
  release_vfork_parent(thread);
}

void Scheduler::on_signal(Thread& thread, int signal) {
  if (signal == SIGSEGV && thread.tracee.answer_counter(static_cast<uint64_t>(++clock_.ns))) return;
  if (signal == SIGSTOP) return;
  if (thread.repeats && !restarts(thread.call)) thread.tracee.finish(-EINTR);
  thread.repeats = thread.may_read = false;
  thread.signal = signal;
}

void Scheduler::release_vfork_parent(Thread& thread) {
  if (Thread* parent = find(std::exchange(thread.vfork_parent, 0))) parent->state = State::ready;
}

Scheduler::Thread* Scheduler::find(pid_t id) {
  for (Thread& thread : threads_) {
    if (thread.tracee.id() == id && thread.state != State::ended) return &thread;
  }
  return nullptr;
}

// One that no real process can have.
pid_t Scheduler::new_shown_process() {
  return static_cast<pid_t>(random_.between(real_process_max + 1, 2 * real_process_max));
}

}  // namespace coterie::exercise
#endif
