// See worker.h.
#include "coterie/course/lab_runner/real/worker.h"

#include <csignal>

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/os/process.h"

namespace coterie::real {

Result<Worker> Worker::start(const std::function<Result<void>()>& body) {
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) return cannot("start a process");
  if (child > 0) return Worker(child);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);  // it died before the line above
  // An exception must not unwind into the parent's code, and _exit() leaves its buffers unwritten.
  const auto succeeds = [&]() noexcept { return body().has_value(); };
  _exit(succeeds() ? 0 : 1);
}

Result<void> Worker::wait() {
  COTERIE_ASSERT(pid_ != 0);
  const pid_t pid = std::exchange(pid_, 0);
  int status = 0;
  if (system_call([&] { return waitpid(pid, &status, 0); }) < 0) return cannot("wait for a worker");
  if (status != 0) return fail(Fault::io, "a worker: " + os::describe_end(status));
  return {};
}

void Worker::kill() {
  if (pid_ == 0) return;
  ::kill(pid_, SIGKILL);
  static_cast<void>(wait());
}

Result<std::shared_ptr<void>> shared_bytes(size_t size) {
  void* memory = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return cannot("map shared memory");
  return std::shared_ptr<void>(memory, [size](void* mapped) { munmap(mapped, size); });
}

}  // namespace coterie::real
