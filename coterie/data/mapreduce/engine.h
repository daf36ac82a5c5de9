// An engine runs attempts somewhere, and says when they have ended. It decides nothing, and moves no data.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::map_reduce {

struct EngineOptions {
  std::string name = "local";  // or dask, spark, slurm
  uint32_t workers = 0;        // attempts at a time; 0: as many as there are processors or threads
  std::string address;         // of Dask's scheduler or Spark's master; empty: on this machine
  std::vector<std::string> options;  // arguments of srun, or NAME=VALUE for Dask and Spark
  std::string python = "python3";
  std::string program;  // coterie, as the workers find it; empty: where it is here
};

struct EndedAttempt {
  uint32_t attempt = 0;
  int code = 0;      // the exit code, or the negated signal
  std::string said;  // the end of what the task's process or the engine has printed
};

// Fault::timed_out: the engine cannot be started or reached, or has ended. For one thread. When the object
// or that thread ends, so do the attempts.
class Engine {
 public:
  virtual ~Engine() = default;

  // How many attempts it takes at a time. 0: it is still starting.
  virtual size_t slots() const = 0;
  // Whether attempts may wait in a queue before they run.
  virtual bool has_queue() const = 0;
  virtual Result<void> start(uint32_t attempt, const std::string& folder) = 0;
  // The caller also removes the attempt's folder. wait() may still return the attempt.
  virtual void stop(uint32_t attempt) = 0;
  // Returns when something has happened, or after `patience`.
  virtual Result<std::vector<EndedAttempt>> wait(Duration patience) = 0;
};

// Runs each attempt as a child process: directly, or through Slurm's srun.
// REQUIRES: options.program is not empty
std::unique_ptr<Engine> process_engine(const EngineOptions& options);
// Hands attempts to Dask or Spark, through launcher.py. REQUIRES: the same
Result<std::unique_ptr<Engine>> launcher_engine(const EngineOptions& options,
                                                const std::string& run_folder);

}  // namespace coterie::map_reduce
