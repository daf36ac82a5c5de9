// The engines `local` and `slurm`. See engine.h.
#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <map>
#include <thread>

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/data/mapreduce/child.h"
#include "coterie/data/mapreduce/engine.h"
#include "coterie/data/mapreduce/reporter.h"

namespace coterie::map_reduce {

namespace {

// A step inherits the job's --mem, and other steps on its machine wait while it holds that memory.
// With --mem=0 it may use all of the job's memory, and holds none.
bool would_hold_memory_of_job(const std::vector<std::string>& srun_options) {
  const auto sets_memory = [](const std::string& option) {
    return option == "--mem" || option.starts_with("--mem=") || option.starts_with("--mem-per-");
  };
  return std::getenv("SLURM_MEM_PER_NODE") != nullptr &&
         std::ranges::none_of(srun_options, sets_memory);
}

class ProcessEngine : public Engine {
 public:
  explicit ProcessEngine(const EngineOptions& options)
      : is_slurm_(options.name == "slurm"), slots_(options.workers) {
    constexpr size_t slurm_slots_usual = 16;
    if (slots_ == 0)
      slots_ = is_slurm_ ? slurm_slots_usual : std::max(1u, std::thread::hardware_concurrency());
    if (is_slurm_) {
      command_ = {"srun", "--nodes=1", "--ntasks=1", "--job-name=coterie-mapreduce"};
      // Within an allocation, each step would otherwise take all of it.
      if (std::getenv("SLURM_JOB_ID") != nullptr) {
        command_.emplace_back("--exact");
        if (would_hold_memory_of_job(options.options)) command_.emplace_back("--mem=0");
      }
      command_.insert(command_.end(), options.options.begin(), options.options.end());
    }
    command_.insert(command_.end(), {options.program, "mapreduce", "task"});
  }

  ~ProcessEngine() override {
    for (const auto& [attempt, child] : children_) ::kill(child.pid, stop_signal());
    for (const auto& [attempt, child] : children_) {
      if (wait_for_child(child.pid, seconds(10))) continue;
      ::kill(child.pid, SIGKILL);
      wait_for_child(child.pid, seconds(1));
    }
  }

  size_t slots() const override { return slots_; }
  bool has_queue() const override { return is_slurm_; }

  Result<void> start(uint32_t attempt, const std::string& folder) override {
    COTERIE_TRY(output, create_pipe());
    os::ChildPlan plan{.command = command_,
                       .name = is_slurm_ ? "" : "coterie",
                       .output = output.write_end.fd(),
                       .errors = output.write_end.fd(),
                       .group = os::ChildPlan::new_session,
                       .death_signal = stop_signal()};
    plan.command.push_back(folder);
    const Result<pid_t> pid = start_process(plan);
    if (!pid) {
      const bool lacks_slurm = is_slurm_ && pid.error().fault == Fault::not_found;
      return fail(Fault::timed_out,
                  pid.error().message + (lacks_slurm ? ": install Slurm's client programs" : ""));
    }
    children_[attempt] = {*pid, std::move(output.read_end), {}};
    return {};
  }

  void stop(uint32_t attempt) override {
    if (const auto found = children_.find(attempt); found != children_.end())
      ::kill(found->second.pid, stop_signal());
  }

  Result<std::vector<EndedAttempt>> wait(Duration patience) override {
    std::vector<pollfd> outputs;
    outputs.reserve(children_.size());
    for (const auto& [attempt, child] : children_)
      outputs.push_back({child.output.fd(), POLLIN, 0});
    ::poll(outputs.data(), outputs.size(), static_cast<int>(patience.ms()));
    std::vector<EndedAttempt> ended;
    size_t at = 0;
    for (auto& [attempt, child] : children_) {
      if (outputs[at++].revents != 0) read_output(child);
      if (child.output.is_open()) continue;
      if (const std::optional<int> status = wait_for_child(child.pid, milliseconds(10))) {
        const int code = WIFEXITED(*status) ? WEXITSTATUS(*status) : -WTERMSIG(*status);
        ended.push_back({attempt, code, child.said.text()});
      }
    }
    for (const EndedAttempt& one : ended) children_.erase(one.attempt);
    return ended;
  }

 private:
  struct Child {
    pid_t pid = 0;
    os::Descriptor output;  // ends when the process does
    Tail said;
  };

  // srun must be able to cancel its job.
  int stop_signal() const { return is_slurm_ ? SIGTERM : SIGKILL; }

  static void read_output(Child& child) {
    char bytes[4096];
    const ssize_t count = ::read(child.output.fd(), bytes, sizeof bytes);
    if (count > 0) child.said.add({bytes, static_cast<size_t>(count)});
    if (count == 0) child.output.reset();
  }

  bool is_slurm_;
  size_t slots_;
  std::vector<std::string> command_;
  std::map<uint32_t, Child> children_;
};

}  // namespace

std::unique_ptr<Engine> process_engine(const EngineOptions& options) {
  return std::make_unique<ProcessEngine>(options);
}

}  // namespace coterie::map_reduce
