// The inside of VirtualTime. scheduler.cc chooses the thread that runs and follows the starts and
// ends of threads; scheduler_calls.cc answers their system calls.
//
// No thread ever blocks in the kernel. Sleeps and futexes are kept here. A wait for descriptors,
// children or signals is made with a timeout of zero, and again after another thread has run.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "coterie/base/random.h"
#include "coterie/course/exercise_runner/host/call_filter.h"
#include "coterie/course/exercise_runner/host/tracee.h"
#include "coterie/course/exercise_runner/host/virtual_time.h"

namespace coterie::exercise {

class Scheduler final : public VirtualTime {
 public:
  Scheduler(Now now, uint64_t seed);
  Result<void> launch(const Command& command);

  ProcessGroup& processes() override { return *group_; }
  Result<Instant> run(Instant now) override;

 private:
  enum class State : uint8_t {
    running,
    ready,
    sleeping,  // until its deadline; the result of its call is in place
    futex,     // the same, unless it is woken
    reading,   // standard input, which is empty
    polling,   // its call found nothing, and will be repeated
    ended,
  };
  struct Thread {
    Tracee tracee;
    pid_t process = 0;
    pid_t shown_process = 0;  // what getpid() tells it: some runtimes seed generators with it
    uint64_t scratch = 0;     // 16 bytes of its memory, borrowed for arguments
    State state = State::ready;
    SystemCall call = {};  // its latest
    Instant deadline = Instant::never();
    bool repeats = false;     // it has done nothing since its call found nothing
    bool may_read = false;    // its call, when repeated, will not block
    uint64_t polled_at = 0;   // changes_ when its call found nothing
    uint64_t calls = 0;       // since it last waited
    uint64_t busy_polls = 0;  // with a timeout of zero, since it last chose to wait
    pid_t vfork_parent = 0;   // sleeps until this one execs or ends
    int signal = 0;           // to be delivered when it resumes
  };

  // scheduler.cc
  bool can_run(const Thread& thread, Instant now) const;
  Result<void> run_until_it_waits(Thread& thread);
  // Its status; nothing if it has ended.
  Result<std::optional<int>> await_stop(Thread& thread);
  Result<void> take_event();
  Result<void> on_new_thread(Thread& parent, bool vfork);
  void on_exec(Thread& thread);
  void on_signal(Thread& thread, int signal);
  void release_vfork_parent(Thread& thread);
  Thread* find(pid_t id);
  pid_t new_shown_process();

  // scheduler_calls.cc
  static CallFilter filter();
  Result<void> on_call(Thread& thread);
  // The result of a call that neither waits nor needs the kernel.
  std::optional<int64_t> answer(const Thread& thread);
  int64_t give_random_bytes(const Thread& thread, uint64_t address, uint64_t size);
  void sleep(Thread& thread, State state, Instant deadline, int64_t result);
  void on_futex(Thread& thread);
  void wake_joiners(pid_t process);
  Result<void> on_read(Thread& thread);
  Result<void> on_poll(Thread& thread);
  Result<void> on_kill(Thread& thread);
  void interrupt(Thread& thread);
  void poll_again_later(Thread& thread);
  // Makes `call` in place of the thread's own, while its scratch memory holds `scratch`.
  Result<int64_t> call_instead(Thread& thread, const SystemCall& call, std::string scratch = {});
  Duration offset_of(uint64_t clock) const;
  Instant deadline_after(std::optional<Duration> timeout) const;
  Instant deadline_at(std::optional<Duration> time, uint64_t clock) const;

  std::unique_ptr<ProcessGroup> group_;
  std::list<Thread> threads_;   // who has run last is last
  std::map<pid_t, int> stops_;  // reported, and not yet awaited
  Random random_;
  Instant clock_;  // the program's: a little ahead of the simulator's, since calls take time
  Duration wall_offset_;
  uint64_t changes_ = 0;  // counts what may have ended a wait: input, and threads that ran
};

}  // namespace coterie::exercise
