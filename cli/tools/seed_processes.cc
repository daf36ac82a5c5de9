// See seed_processes.h.
#include "cli/tools/seed_processes.h"

#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <map>
#include <optional>

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/os/child.h"

namespace coterie::cli {

namespace {

// The end of this object kills a process that still runs.
class SeedProcess {
 public:
  SeedProcess(trial::CampaignOptions options, uint64_t seed) : options_(std::move(options)) {
    options_.first_seed = options_.last_seed = seed;
    options_.shard = options_.shards = 1;
    std::fflush(nullptr);
    if (file_ >= 0) id_ = ::fork();
    if (id_ == 0) run();
  }
  SeedProcess(const SeedProcess&) = delete;
  SeedProcess& operator=(const SeedProcess&) = delete;
  ~SeedProcess() {
    if (id_ > 0 && ::kill(id_, SIGKILL) == 0) os::reap(id_);
    if (file_ >= 0) ::close(file_);
  }

  pid_t id() const { return id_; }  // negative: it could not be started

  // `status`: as from wait().
  trial::CampaignResults finish(int status) {
    id_ = -1;
    std::string text(static_cast<size_t>(::lseek(file_, 0, SEEK_END)), '\0');
    if (status == 0 && ::pread(file_, text.data(), text.size(), 0) == std::ssize(text)) {
      if (auto results = trial::read_results(text)) return *std::move(results);
    }
    const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    options_.plan.seed = options_.first_seed;
    trial::CampaignResults results;
    results.runs = 1;
    results.failed = {{options_.first_seed, signal == SIGABRT ? "assertion" : "crash",
                       signal != 0 ? fmt::format("the run was ended by signal {}", signal)
                                   : "the run ended without a result",
                       fault_kinds_of(draw_plan(options_.plan)),
                       drawn_features(options_, options_.first_seed)}};
    return results;
  }

 private:
  [[noreturn]] void run() const {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    trial::CampaignResults results = trial::run_campaign(options_, {});
    results.seconds = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
    const std::string text = trial::write_results(results);
    // Not _exit(): the counters of coverage and the check for leaks run at the exit.
    std::exit(::write(file_, text.data(), text.size()) == std::ssize(text) ? 0 : 1);
  }

  trial::CampaignOptions options_;
  const int file_ = ::memfd_create("results", MFD_CLOEXEC);
  pid_t id_ = -1;
};

}  // namespace

Result<void> run_seeds_apart(const trial::CampaignOptions& options, uint64_t at_once,
                             const std::function<bool(const trial::CampaignResults&)>& take) {
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, wait() would tell nothing
  const auto seed_after = [&](uint64_t seed, uint64_t step) {
    return options.last_seed - seed >= step ? std::optional(seed + step) : std::nullopt;
  };
  std::optional<uint64_t> next = seed_after(options.first_seed, options.shard - 1);
  std::map<uint64_t, SeedProcess> running;
  std::map<uint64_t, trial::CampaignResults> ended;
  while (next || !running.empty()) {
    for (; next && running.size() < at_once; next = seed_after(*next, options.shards)) {
      if (running.try_emplace(*next, options, *next).first->second.id() < 0)
        return fail(Fault::io, fmt::format("a process cannot be started ({}): lower --jobs",
                                           std::strerror(errno)));
    }
    int status = 0;
    const pid_t id = ::wait(&status);
    const auto found =
        std::ranges::find(running, id, [](const auto& one) { return one.second.id(); });
    if (found == running.end()) continue;
    ended[found->first] = found->second.finish(status);
    running.erase(found);
    while (!ended.empty() && (running.empty() || ended.begin()->first < running.begin()->first)) {
      if (!take(ended.extract(ended.begin()).mapped())) return {};
    }
  }
  return {};
}

}  // namespace coterie::cli
