// Runs a handler for the jobs of a queue, several at a time. One request reports all the jobs that have
// ended, and takes as many new ones. It holds no job that it is not working on.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/recipes/queue.h"

namespace coterie::recipes {

// How a handler ends its attempt: see Job::ack, fail, reject and release.
struct JobOutcome {
  enum class Kind { done, failed, rejected, released };

  Kind kind = Kind::done;
  std::string text = {};  // the result, or the error
  std::vector<client::Command> writes = {};

  // The writes commit together with the acknowledgement. If one fails, so does the attempt.
  static JobOutcome done(std::string result = {}, std::vector<client::Command> writes = {}) {
    return {Kind::done, std::move(result), std::move(writes)};
  }
  static JobOutcome failed(std::string error) { return {Kind::failed, std::move(error)}; }
  static JobOutcome rejected(std::string error) { return {Kind::rejected, std::move(error)}; }
  static JobOutcome released() { return {Kind::released}; }
};

struct WorkerOptions {
  uint32_t concurrency = 1;  // up to job_batch_max
  Duration ttl = seconds(15);
  // A handler that has not returned this long after its job's timeout is left behind, and no longer
  // counts towards the concurrency.
  Duration grace = seconds(1);
  // Reasons to stop by itself: it has started so many attempts; no job is waiting, delayed or running.
  std::optional<uint64_t> max_jobs = {};
  bool until_empty = false;

  // These are called by the thread of run(). `state` is the job's after the attempt: done, waiting,
  // delayed or dead; or else lost, if the cluster has refused the outcome, or unknown.
  std::function<void(const Job&, std::string_view state, std::string_view error)> on_end = {};
  // Something has failed that the worker will try again.
  std::function<void(const Error&)> on_problem = {};
};

class QueueWorker {
 public:
  // It runs on a thread of the worker, and should return soon after Job::lost() has fired. An exception
  // fails the attempt.
  using Handler = std::function<JobOutcome(const Job&)>;

  QueueWorker(Queue queue, Handler handler, WorkerOptions options = {})
      : queue_(std::move(queue)), handler_(std::move(handler)), options_(std::move(options)) {}

  // Works until it is asked to stop. It then takes no more jobs, and returns when all handlers have
  // returned. It fails if its first request fails, or its login is refused. Otherwise it waits for the
  // cluster to come back.
  Result<void> run(std::stop_token stop = {}) const;

 private:
  class Run;

  Queue queue_;
  Handler handler_;
  WorkerOptions options_;
};

}  // namespace coterie::recipes
