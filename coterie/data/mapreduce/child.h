// Starts the processes of a job: tasks, launchers and the user's programs.
#pragma once

#include <optional>

#include <sys/types.h>

#include "coterie/base/time.h"
#include "coterie/data/mapreduce/file.h"
#include "coterie/os/child.h"

namespace coterie::map_reduce {

// Fault::not_found or Fault::io: it cannot be executed.
Result<pid_t> start_process(const os::ChildPlan& plan);

// Its status as from waitpid, or none if it still runs after `patience`.
std::optional<int> wait_for_child(pid_t child, Duration patience);

// A process group whose members are killed when this object or this process ends, even by SIGKILL. Its
// leader is a process that only waits for that. Create it before any thread.
class GuardedGroup {
 public:
  static Result<GuardedGroup> create();
  GuardedGroup(GuardedGroup&&) noexcept = default;
  ~GuardedGroup();

  pid_t id() const { return leader_; }

 private:
  GuardedGroup(pid_t leader, os::Descriptor lifeline)
      : leader_(leader), lifeline_(std::move(lifeline)) {}

  pid_t leader_;
  os::Descriptor lifeline_;
};

}  // namespace coterie::map_reduce
