// See service.h. The queue is in order and work is constant, so the time of an answer is known when
// the request is sent: a call has one event at a time, and the server none.
#include "coterie/course/labs/20-retry-storms/service.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::storms {

namespace {

using guard::Outcome;

constexpr uint32_t calls_lane = 1, server_lane = 2, retries_lane = 3;

guard::Endpoint endpoint_of(const Options& options, uint64_t seed) {
  return {options.retry, {options.breaker, {}}, guard::RetryBudget(options.budget), Random(seed)};
}

size_t second_of(Instant at) { return static_cast<size_t>(at.ns / seconds(1).ns); }

class Service {
 public:
  Service(const Options& options, uint64_t seed, picture::RunRecorder* story)
      : options_(options),
        endpoint_(endpoint_of(options, mix_seed(seed, 1))),
        arrivals_(seed),
        story_(story),
        stall_at_{options.stall_at.ns},
        end_{options.length.ns} {
    seen_.answers.resize(second_of(end_));
    seen_.attempts.resize(second_of(end_));
  }

  Observed run() {
    const double gap_ns = static_cast<double>(options_.work.ns) / options_.load;
    for (Instant now; now < end_;) {
      now.ns += static_cast<int64_t>(story_ ? gap_ns : arrivals_.exponential(gap_ns));
      while (!events_.empty() && events_.top().first < std::min(now, end_)) {
        const auto [at, number] = events_.top();
        events_.pop();
        proceed(number, at);
      }
      if (now < end_ && monitor_.under_way() < options_.users) begin(now);
    }
    seen_.ended = monitor_.total(end_);
    return std::move(seen_);
  }

 private:
  struct Call {
    guard::GuardedCall guarded;
    guard::Monitor::Operation operation;
    std::optional<Outcome> outcome;  // that the attempt under way will have
  };
  using Event = std::pair<Instant, size_t>;  // the number of a call

  void begin(Instant now) {
    seen_.calls += 1;
    if (options_.budget_per_call) endpoint_.budget = guard::RetryBudget(options_.budget);
    calls_.push_back({{guard::Repeat::safe, Instant::never()}, monitor_.begin(now), {}});
    if (monitor_.under_way() > options_.calls_max) return finish(calls_.back(), now);
    proceed(calls_.size() - 1, now);
  }

  void proceed(size_t number, Instant now) {
    Call& call = calls_[number];
    if (const auto outcome = std::exchange(call.outcome, {}))
      call.guarded.record(*outcome, endpoint_, now);
    const guard::Next next = call.guarded.next(endpoint_, now);
    if (next.action == guard::Action::finished) return finish(call, now);
    events_.emplace(
        next.action == guard::Action::wait ? next.until : attempt(number, now, next.until), number);
  }

  void finish(const Call& call, Instant now) {
    monitor_.end(call.operation, call.guarded.outcome(), 0, now);
    if (call.guarded.outcome() == Outcome::done) {
      seen_.answers[second_of(now)] += 1;
    } else if (now >= end_ - last_part) {
      seen_.failed_at_last += 1;
    }
  }

  // Returns when the caller knows the outcome.
  Instant attempt(size_t number, Instant now, Instant timeout_at) {
    Call& call = calls_[number];
    seen_.attempts[second_of(now)] += 1;
    if (call.guarded.attempts() > 1) seen_.retries += 1;
    if (now >= stall_at_ && now < stall_at_ + options_.stall) seen_.attempts_in_stall += 1;
    const std::optional<Instant> done = enqueue(now);
    call.outcome = !done ? Outcome::failed : *done <= timeout_at ? Outcome::done : Outcome::unknown;
    if (call.outcome == Outcome::unknown && *done < end_) seen_.wasted += 1;
    if (story_) draw_attempt(number, now, done);
    return std::min(done.value_or(now), timeout_at);
  }

  // When the server will have answered; none: its queue is full.
  std::optional<Instant> enqueue(Instant now) {
    while (!queue_.empty() && queue_.front() <= now) queue_.pop_front();
    if (queue_.size() >= options_.queue_max) return std::nullopt;
    Instant start = queue_.empty() ? now : queue_.back();
    if (start >= stall_at_) start = std::max(start, stall_at_ + options_.stall);
    return queue_.emplace_back(start + options_.work);
  }

  void draw_attempt(size_t number, Instant now, std::optional<Instant> done) {
    const Call& call = calls_[number];
    const std::string name = fmt::format("#{}", number + 1);
    const bool again = call.guarded.attempts() > 1, useful = call.outcome == Outcome::done;
    const char* kind = !done ? "refused" : again ? "retry" : "first attempt";
    picture::Message& message = lab::add_message(story_->run(), again ? retries_lane : calls_lane,
                                                 server_lane, {now.ns, now.ns}, kind, name);
    message.number = seen_.calls + seen_.retries;
    if (!done || *done > end_) return;
    story_->stands(*done - options_.work, NodeId(server_lane), picture::Standing::Role::other,
                   useful ? name : name + " late", useful ? 1 : 2);
    story_->rests(*done, NodeId(server_lane));
  }

  Options options_;
  guard::Endpoint endpoint_;
  guard::Monitor monitor_{{.slots = 1}, {}};
  Random arrivals_;
  picture::RunRecorder* story_;  // may be null
  Instant stall_at_, end_;
  std::deque<Call> calls_;
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
  std::deque<Instant> queue_;  // when each request at the server is done
  Observed seen_;
};

// Makes one call of which every attempt fails at once, after on_attempt(now).
void fail_call(guard::Endpoint& endpoint, const std::function<void(Instant)>& on_attempt) {
  guard::GuardedCall call(guard::Repeat::safe, Instant::never());
  for (Instant now;;) {
    const guard::Next next = call.next(endpoint, now);
    if (next.action == guard::Action::finished) return;
    if (next.action == guard::Action::wait) {
      now = next.until;
    } else {
      on_attempt(now);
      call.record(Outcome::failed, endpoint, now);
    }
  }
}

}  // namespace

Observed observe(const Options& options, uint64_t seed) {
  return Service(options, seed, nullptr).run();
}

picture::Run draw(const Options& options) {
  picture::RunRecorder story(3);
  story.name(NodeId(calls_lane), "calls");
  story.name(NodeId(server_lane), "server");
  story.name(NodeId(retries_lane), "retries");
  story.run().omissions = {{"answers"}};
  story.run().conditions.push_back({server_lane,
                                    picture::Condition::Kind::paused,
                                    {options.stall_at.ns, (options.stall_at + options.stall).ns},
                                    "stalls"});
  const Observed seen = Service(options, 1, &story).run();
  story.run().title =
      fmt::format("A server that takes {} ms for a request answers {} in time and {} too late",
                  options.work.ms(), seen.ended.count(Outcome::done), seen.wasted);
  return story.finish({options.length.ns});
}

std::vector<Duration> retry_times(const guard::RetryPolicy& policy, uint32_t clients,
                                  uint64_t seed) {
  guard::Endpoint endpoint = endpoint_of({.retry = policy}, seed);
  std::vector<Duration> times;
  for (uint32_t i = 0; i < clients; ++i) {
    bool first = true;
    fail_call(endpoint, [&](Instant now) {
      if (!std::exchange(first, false)) times.push_back({now.ns});
    });
  }
  return times;
}

uint64_t requests_through(std::vector<int> attempts) {
  if (attempts.empty()) return 1;
  guard::Endpoint endpoint = endpoint_of({.retry = {.attempts = attempts.front()}}, 1);
  attempts.erase(attempts.begin());
  uint64_t requests = 0;
  fail_call(endpoint, [&](Instant) { requests += requests_through(attempts); });
  return requests;
}

}  // namespace coterie::labs::storms
