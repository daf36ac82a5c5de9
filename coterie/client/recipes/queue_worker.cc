// See queue_worker.h. The thread of run() sends the requests, another one blocks on the wake-up list,
// and a pool runs the handlers.
#include "coterie/client/recipes/queue_worker.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <exception>
#include <mutex>
#include <thread>

#include <fmt/format.h>

#include "coterie/client/login.h"
#include "coterie/client/recipes/queue_attempt.h"

namespace coterie::recipes {

class QueueWorker::Run {
 public:
  Run(const QueueWorker& worker, std::stop_token stop)
      : worker_(worker), options_(worker.options_), stop_(std::move(stop)) {}

  Result<void> run() {
    const std::stop_callback on_stop(stop_, [this] {
      const std::lock_guard guard(mutex_);
      changed_.notify_one();
      for_helpers_.notify_all();
    });
    const std::jthread timer([this](const std::stop_token& end) { lose_patience(end); });
    std::jthread listener([this](const std::stop_token& end) { listen(end); });
    Lock lock(mutex_);
    while (true) {
      if (is_stopping() && listener.joinable()) leave(lock, listener);
      const Instant next_timeout = enforce_timeouts(lock);
      if (!listener.joinable() && running_.empty() && ended_.empty()) break;
      const Instant now = client::now();
      const Instant next_take = free_slots() > 0 ? take_at_ : Instant::never();
      const Instant next_request =
          std::max(!ended_.empty() || was_woken_ ? now : next_take, paused_until_);
      if (now >= next_request) {
        exchange(lock);
      } else if (!is_stopping() || !listener.joinable()) {
        const Duration time = std::min({next_request, next_timeout, now + queue_wait_max}) - now;
        changed_.wait_for(lock, std::chrono::nanoseconds(time.ns));
      }
    }
    is_over_ = true;
    lock.unlock();
    has_work_.notify_all();
    for (std::thread& thread : threads_) thread.join();
    if (failure_) return std::unexpected(*failure_);
    return {};
  }

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Kind = JobOutcome::Kind;
  using SharedJob = std::shared_ptr<Job>;

  struct Ended {
    SharedJob job;
    JobOutcome outcome;
    std::string state = {};  // not empty: the cluster has been told
    bool may_be_known = false;
  };

  bool is_stopping() const {
    return stop_.stop_requested() || failure_ || is_empty_ || started_ == options_.max_jobs;
  }

  size_t free_slots() const {
    if (is_stopping()) return 0;
    return std::min<uint64_t>(options_.concurrency - running_.size(),
                              options_.max_jobs.value_or(UINT64_MAX) - started_);
  }

  // A worker with nothing to report need not wait long for a cluster that does not answer.
  void lose_patience(const std::stop_token& end) {
    Lock lock(mutex_);
    for_helpers_.wait(lock, end, [this] { return stop_.stop_requested(); });
    for_helpers_.wait_for(lock, end, std::chrono::seconds(2), [] { return false; });
    lock.unlock();
    impatient_.request_stop();
  }

  void listen(const std::stop_token& end) {
    Lock lock(mutex_);
    while (for_helpers_.wait(lock, end, [this] { return is_listening_; }) &&
           !end.stop_requested()) {
      lock.unlock();
      const Result<void> waited = worker_.queue_.await("wake", queue_wait_max, {{}, end});
      lock.lock();
      if (!waited) failure_ = waited.error();
      is_listening_ = false;
      was_woken_ = !end.stop_requested();
      changed_.notify_one();
    }
  }

  // Hands over to another idle worker, because this one may be the only one that knows what is due.
  void leave(Lock& lock, std::jthread& listener) {
    lock.unlock();
    listener.request_stop();
    listener.join();
    if (was_answered_) {
      (void)worker_.queue_.exchange(name_, options_.ttl, 0, {"WAKE", is_empty_ ? "1" : "0"},
                                    client::Limit::in(seconds(2)));
    }
    lock.lock();
    was_woken_ = false;
  }

  static JobOutcome timed_out(const Job& job) {
    return JobOutcome::failed(
        fmt::format("the attempt took longer than its timeout of {} ms", job.state_->timeout.ms()));
  }

  // Returns when it must be called again.
  Instant enforce_timeouts(Lock& lock) {
    const Instant now = client::now();
    Instant next = Instant::never();
    std::vector<std::stop_source> overdue;
    std::erase_if(running_, [&](const SharedJob& job) {
      const Job::State& state = *job->state_;
      if (now >= state.deadline && !state.lost.stop_requested()) overdue.push_back(state.lost);
      const Instant at = now < state.deadline ? state.deadline : state.deadline + options_.grace;
      if (now < at) {
        next = std::min(next, at);
        return false;
      }
      ended_.push_back({job, timed_out(*job)});
      return true;
    });
    if (overdue.empty()) return next;
    lock.unlock();
    for (std::stop_source& lost : overdue) lost.request_stop();
    lock.lock();
    return now;
  }

  // Large results are sent one at a time.
  std::vector<Ended> next_reports(client::Command& words) {
    static constexpr const char* verbs[] = {"ACK", "FAIL", "REJECT", "RELEASE"};
    std::vector<Ended> reports;
    for (size_t bytes = 0; !ended_.empty() && bytes < (1u << 20) && reports.size() < job_batch_max;
         ended_.pop_front()) {
      Ended& one = ended_.front();
      if (one.state.empty()) {
        words.insert(words.end(), {verbs[static_cast<int>(one.outcome.kind)], one.job->id(),
                                   std::to_string(one.job->token()), one.outcome.text});
        bytes += one.outcome.text.size();
      }
      reports.push_back(std::move(one));
    }
    return reports;
  }

  void exchange(Lock& lock) {
    client::Command words;
    if (std::ranges::any_of(running_, [](const SharedJob& job) { return job->state_->is_suspect; }))
      words = {"SUSPECT", "0"};
    std::vector<Ended> reports = next_reports(words);
    const size_t count = ended_.empty() ? free_slots() : 0;
    const bool is_idle = running_.empty();
    was_woken_ = false;
    lock.unlock();
    const client::Limit limit{.stop = reports.empty() ? impatient_.get_token() : std::stop_token()};
    Result<Queue::Taken> taken =
        worker_.queue_.exchange(name_, options_.ttl, count, std::move(words), limit);
    if (!taken) return try_again_later(lock, taken.error(), std::move(reports));
    was_answered_ = true;
    lock.lock();
    take_at_ = client::now() + taken->wait;
    const bool must_wait = taken->jobs.size() < count && taken->wait > Duration{};
    const bool may_be_empty = must_wait && is_idle && taken->jobs.empty();
    for (Job& job : taken->jobs) start(std::make_shared<Job>(std::move(job)));
    lock.unlock();
    size_t next = 0;
    for (Ended& one : reports) {
      if (one.state.empty() && next < taken->states.size()) one.state = taken->states[next++];
      announce(one);
    }
    if (taken->schedule_error && options_.on_problem) options_.on_problem(*taken->schedule_error);
    const bool is_empty = may_be_empty && options_.until_empty && queue_is_empty();
    lock.lock();
    is_empty_ = is_empty_ || is_empty;
    if (must_wait && !is_stopping()) {
      is_listening_ = true;
      for_helpers_.notify_all();
    }
  }

  bool queue_is_empty() const {
    const Result<QueueState> state = worker_.queue_.inspect();
    return state && state->waiting + state->delayed + state->running == 0;
  }

  // An outcome can be sent twice, because the first one ends the attempt.
  void try_again_later(Lock& lock, const Error& error, std::vector<Ended> reports) {
    const bool is_final = !was_answered_ || client::is_refused_login(error);
    if (!is_final && options_.on_problem && !(reports.empty() && stop_.stop_requested()))
      options_.on_problem(error);
    std::erase_if(reports, [&](Ended& one) {
      if (one.state.empty() && error.fault == Fault::outcome_unknown) one.may_be_known = true;
      // Renewals may work where this request does not, and must not hold the job for ever.
      if (error.fault != Fault::outcome_unknown && error.fault != Fault::timed_out)
        one.job->state_->lease.end();
      if (one.state.empty() && one.job->state_->lease.valid()) return false;
      announce(one);
      return true;
    });
    lock.lock();
    if (is_final) failure_ = error;
    ended_.insert(ended_.begin(), std::make_move_iterator(reports.begin()),
                  std::make_move_iterator(reports.end()));
    paused_until_ = take_at_ = client::now() + std::min(options_.ttl / 4, seconds(1));
  }

  void announce(Ended& one) const {
    one.job->state_->lease.end();
    if (one.state.empty() || one.state == "lost") one.state = one.may_be_known ? "unknown" : "lost";
    if (!options_.on_end) return;
    const bool has_error = one.outcome.kind != Kind::done;
    options_.on_end(*one.job, one.state, has_error ? one.outcome.text : std::string_view());
  }

  void start(SharedJob job) {
    job->state_->must_be_ended = false;
    if (is_stopping() || !job->valid()) return ended_.push_back({job, JobOutcome::released()});
    ++started_;
    running_.push_back(job);
    unclaimed_.push_back(std::move(job));
    if (unclaimed_.size() > idle_threads_) {
      ++idle_threads_;
      threads_.emplace_back([this] { work(); });
    }
    has_work_.notify_one();
  }

  void work() {
    Lock lock(mutex_);
    while (true) {
      has_work_.wait(lock, [this] { return is_over_ || !unclaimed_.empty(); });
      if (is_over_) return;
      const SharedJob job = std::move(unclaimed_.front());
      unclaimed_.pop_front();
      --idle_threads_;
      lock.unlock();
      Ended ended = attempt(job);
      lock.lock();
      ++idle_threads_;
      if (std::erase(running_, job) == 1) ended_.push_back(std::move(ended));
      changed_.notify_one();
    }
  }

  JobOutcome call_handler(const Job& job) const {
    try {
      return worker_.handler_(job);
    } catch (const std::exception& exception) {
      return JobOutcome::failed(fmt::format("the handler threw: {}", exception.what()));
    } catch (...) {
      return JobOutcome::failed("the handler threw an exception");
    }
  }

  Ended attempt(const SharedJob& job) const {
    Ended ended{job, call_handler(*job)};
    JobOutcome& outcome = ended.outcome;
    if (outcome.kind != Kind::done) {
      if (client::now() >= job->state_->deadline) outcome = timed_out(*job);
    } else if (outcome.text.size() > job_bytes_max) {
      outcome = JobOutcome::rejected("the result is larger than 16 MiB");
    } else if (!outcome.writes.empty()) {
      const Result<void> committed = job->ack(std::move(outcome.text), outcome.writes);
      if (committed) return {job, {}, "done"};
      ended.may_be_known = committed.error().fault == Fault::outcome_unknown;
      outcome = JobOutcome::failed("its writes were not committed: " + committed.error().message);
    }
    if (outcome.kind != Kind::done && outcome.text.size() > job_error_bytes_max)
      outcome.text.resize(job_error_bytes_max);
    return ended;
  }

  const QueueWorker& worker_;
  const WorkerOptions& options_;
  const std::stop_token stop_;
  const std::string name_ = new_owner();
  bool was_answered_ = false;
  std::vector<std::thread> threads_;
  std::stop_source impatient_;

  std::mutex mutex_;  // for all that follows
  std::condition_variable changed_;
  std::condition_variable has_work_;
  std::condition_variable_any for_helpers_;
  std::vector<SharedJob> running_;
  std::deque<SharedJob> unclaimed_;  // those of running_ that no thread has yet
  std::deque<Ended> ended_;
  size_t idle_threads_ = 0;
  uint64_t started_ = 0;
  Instant take_at_ = client::now();
  Instant paused_until_ = take_at_;
  bool is_listening_ = false;
  bool was_woken_ = false;
  bool is_empty_ = false;
  bool is_over_ = false;
  std::optional<Error> failure_;
};

Result<void> QueueWorker::run(std::stop_token stop) const {
  if (options_.concurrency < 1 || options_.concurrency > job_batch_max)
    return fail(Fault::invalid, "INVALID the concurrency must be from 1 to 1000");
  return Run(*this, std::move(stop)).run();
}

}  // namespace coterie::recipes
