// See supervision.h.
#include "cli/transfer/supervision.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <thread>
#include <utility>

#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "coterie/operate/backup/scratch_values.h"
#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::cli {

namespace {

// Kubernetes ends all processes of a container that runs out of memory, so the job must give way in time.
void end_when_memory_is_short() {
  const server::Cgroup cgroup = server::limiting_cgroup("");
  if (!cgroup.limit_bytes) return;
  std::thread([cgroup] {
    while (server::use_of(cgroup).bytes < *cgroup.limit_bytes - *cgroup.limit_bytes / 16)
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    std::fputs(
        "the node's memory limit leaves too little for this job: raise it, or run the job as a "
        "subcommand on another machine\n",
        stderr);
    std::_Exit(exit_try_later);
  }).detach();
}

}  // namespace

Supervision::Supervision(Flags& flags) {
  flags.on("--as-job", is_on_, "set by a node that runs this as a job of its cluster");
}

void Supervision::begin() const {
  if (!is_on_) return;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  // The node may have ended before that call. Nobody reads the pipe then.
  if (pollfd output{STDOUT_FILENO, 0, 0}; ::poll(&output, 1, 0) > 0) std::raise(SIGKILL);
  std::ofstream("/proc/self/oom_score_adj") << 1'000;
  end_when_memory_is_short();
  backup::keep_all_values_in_scratch_file();
}

void Supervision::report(const std::string& problem) {
  if (!is_on_ || std::exchange(reported_, problem) == problem) return;
  std::string line = problem;
  std::ranges::replace(line, '\n', ' ');
  std::puts(line.c_str());
  std::fflush(stdout);
}

}  // namespace coterie::cli
