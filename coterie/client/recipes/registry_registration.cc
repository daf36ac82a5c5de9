// Keeping an instance registered. See registry.h.
//
// One thread counts the results of the health check and talks to the cluster. Another one runs the
// check, so that a check that hangs counts as failed and does not stop the renewals.
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>

#include "coterie/base/text/readable.h"
#include "coterie/client/balance/health_checker.h"
#include "coterie/client/recipes/lease.h"
#include "coterie/client/recipes/registry.h"

namespace coterie::recipes {

class Registration::Keeper {
 public:
  Keeper(Object object, Instance instance, RegistrationOptions options)
      : object_(std::move(object)),
        instance_(std::move(instance)),
        options_(std::move(options)),
        state_(options_.check ? InstanceState::starting : InstanceState::up) {}

  Result<void> start(const client::Limit& limit) {
    const Instant sent = client::now();
    const Result<void> done = send_registration(state_, limit);
    if (!done && done.error().fault != Fault::timed_out &&
        done.error().fault != Fault::outcome_unknown)
      return done;
    std::unique_lock lock(mutex_);
    note_outcome(done, state_, sent);
    flush_log(lock);
    if (options_.check) {
      health_.emplace(balance::HealthOptions{.interval = options_.check_interval,
                                             .timeout = check_timeout(),
                                             .fall = options_.fall,
                                             .rise = options_.rise},
                      Now{client::now(), {}});
      step_health(balance::Watch{checked});
      checker_ = std::jthread([this](const std::stop_token& stop) { run_checks(stop); });
    }
    renewer_ = std::jthread([this](const std::stop_token& stop) { run_renewals(stop); });
    return {};
  }

  bool valid() {
    const std::lock_guard lock(mutex_);
    return client::now() < valid_until_;
  }

  Result<void> wait_up(const client::Limit& limit) {
    std::unique_lock lock(mutex_);
    const auto is_up = [this] {
      return confirmed_ == InstanceState::up && client::now() < valid_until_;
    };
    wait(lock, limit.stop, limit.deadline.value_or(Instant::never()),
         [&] { return is_up() || state_ == InstanceState::stopping; });
    if (state_ == InstanceState::stopping) return fail(Fault::refused, "the instance is stopping");
    if (is_up()) return {};
    return fail(Fault::timed_out,
                "the instance is not up: " + (problem_.empty() ? check_failure_ : problem_));
  }

  void drain() {
    const std::lock_guard lock(mutex_);
    state_ = InstanceState::stopping;
    changed_.notify_all();
  }

  Result<void> leave(const client::Limit& limit) {
    if (!renewer_.joinable()) return {};
    checker_.request_stop();
    renewer_.request_stop();
    renewer_.join();
    {
      const std::lock_guard lock(mutex_);
      valid_until_ = {INT64_MIN};
    }
    drain();
    COTERIE_CHECK(object_.call("leave", {owner_, instance_.address}, limit));
    return {};
  }

 private:
  static constexpr NodeId checked{1};

  Duration check_timeout() const {
    return std::min(options_.check_timeout, options_.check_interval);
  }

  template <class Condition>
  void wait(std::unique_lock<std::mutex>& lock, const std::stop_token& stop, Instant until,
            Condition condition) {
    if (until == Instant::never())
      changed_.wait(lock, stop, condition);
    else
      changed_.wait_for(lock, stop, std::chrono::nanoseconds((until - client::now()).ns),
                        condition);
  }

  Result<void> send_registration(InstanceState state, const client::Limit& limit) const {
    client::Command arguments = {owner_,
                                 instance_.address,
                                 std::to_string(options_.ttl.ms()),
                                 std::string(state_name(state)),
                                 "WEIGHT",
                                 std::to_string(instance_.weight),
                                 "ZONE",
                                 instance_.zone};
    for (const auto& [name, value] : instance_.metadata)
      arguments.insert(arguments.end(), {"META", name, value});
    COTERIE_CHECK(object_.call("register", std::move(arguments), limit));
    return {};
  }

  Result<void> send_renewal(InstanceState state, const client::Limit& limit) {
    // Until it has registered once, the address may still belong to its predecessor.
    if (!confirmed_) return send_registration(state, limit);
    const Result<resp::Value> renewed =
        object_.call("renew", {owner_, instance_.address, std::string(state_name(state))}, limit);
    if (renewed) return {};
    if (!has_code(renewed.error(), "LOST")) return std::unexpected(renewed.error());
    COTERIE_CHECK(send_registration(state, limit));
    if (options_.log) options_.log("the lease was lost, and the instance has registered again");
    return {};
  }

  void note_outcome(const Result<void>& done, InstanceState state, Instant sent) {
    sent_state_ = state;
    if (done) {
      if (!problem_.empty()) lines_.emplace_back("the instance is registered");
      if (confirmed_ != state) note_state(state);
      problem_.clear();
      confirmed_ = state;
      valid_until_ = lease_end(sent, options_.ttl);
      renew_at_ = sent + options_.ttl / 3;
    } else {
      const bool taken = has_code(done.error(), "TAKEN");
      if (taken) valid_until_ = {INT64_MIN};
      if (problem_.empty() || done.error().fault != problem_fault_)
        lines_.push_back("cannot register or renew, and will keep trying: " + done.error().message);
      problem_ = done.error().message;
      problem_fault_ = done.error().fault;
      renew_at_ = client::now() + std::min(options_.ttl / 10, seconds(1));
    }
    changed_.notify_all();
  }

  void note_state(InstanceState state) {
    lines_.push_back(readable(instance_.address) + " is " + std::string(state_name(state)) +
                     (state == InstanceState::failing ? ": " + check_failure_ : ""));
  }

  void flush_log(std::unique_lock<std::mutex>& lock) {
    const std::vector<std::string> lines = std::exchange(lines_, {});
    if (!options_.log || lines.empty()) return;
    lock.unlock();
    for (const std::string& line : lines) options_.log(line);
    lock.lock();
  }

  void step_health(balance::HealthChecker::Input input) {
    balance::HealthChecker::Effects effects;
    health_->step(std::move(input), {client::now(), {}}, effects);
    if (state_ == InstanceState::stopping) return;
    if (health_->healthy(checked))
      state_ = InstanceState::up;
    else if (state_ == InstanceState::up)
      state_ = InstanceState::failing;
    if (!effects.messages.empty()) {
      probe_ = effects.messages.back().message.probe;
      probe_deadline_ = client::now() + check_timeout();
    }
    changed_.notify_all();
  }

  void run_renewals(const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    while (!stop.stop_requested()) {
      if (health_) step_health(Tick{});
      if (const Instant sent = client::now(); state_ != sent_state_ || sent >= renew_at_) {
        const InstanceState state = state_;
        lock.unlock();
        const Result<void> done =
            send_renewal(state, {sent + std::max(options_.ttl / 3, seconds(3)), stop});
        lock.lock();
        if (!stop.stop_requested()) note_outcome(done, state, sent);
      }
      flush_log(lock);
      wait(lock, stop, std::min(renew_at_, health_ ? health_->next_deadline() : renew_at_),
           [this] { return state_ != sent_state_ || !lines_.empty(); });
    }
  }

  Result<void> run_check(const client::Limit& limit) const {
    try {
      return options_.check(limit);
    } catch (const std::exception& exception) {
      return fail(Fault::refused, readable(exception.what()));
    }
  }

  void run_checks(const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    uint64_t failures_at_start = 0;
    while (changed_.wait(lock, stop, [this] { return probe_.has_value(); }) &&
           !stop.stop_requested()) {
      const uint64_t probe = *std::exchange(probe_, std::nullopt);
      const client::Limit limit{probe_deadline_, stop};
      lock.unlock();
      const Result<void> passed = run_check(limit);
      lock.lock();
      check_failure_ = passed ? "the health check has not passed in time" : passed.error().message;
      if (passed) {
        step_health(Received<balance::HealthMessage>{checked,
                                                     {balance::HealthMessage::Kind::ready, probe}});
      } else if (state_ == InstanceState::starting && ++failures_at_start == options_.fall) {
        lines_.push_back("the health check does not pass yet: " + check_failure_);
        changed_.notify_all();
      }
    }
  }

  const Object object_;
  const Instance instance_;
  const RegistrationOptions options_;
  const std::string owner_ = new_owner();

  std::mutex
      mutex_;  // for all below. The renewing thread, which alone writes confirmed_, may read it
  std::condition_variable_any changed_;
  InstanceState state_;
  InstanceState sent_state_ = InstanceState::starting;
  std::optional<InstanceState> confirmed_;  // the latest state that the cluster has accepted
  Instant valid_until_ = {INT64_MIN};
  Instant renew_at_;
  std::string problem_;  // empty: the last request has succeeded
  Fault problem_fault_ = Fault::refused;
  std::vector<std::string> lines_;  // for the log
  std::optional<balance::HealthChecker> health_;
  std::optional<uint64_t> probe_;  // the check that is to be run
  Instant probe_deadline_;
  std::string check_failure_ = "the health check has not passed in time";

  std::jthread checker_;
  std::jthread renewer_;
};

Result<Registration> Service::add(Instance instance, RegistrationOptions options,
                                  const client::Limit& limit) const {
  // The cluster checks the lease too, but may not answer now.
  if (options.ttl < milliseconds(100) || options.ttl > seconds(3600))
    return fail(Fault::invalid, "the lease must last from 100 ms to an hour");
  if (options.check_interval < milliseconds(1) || options.check_timeout < milliseconds(1))
    return fail(Fault::invalid, "the health check's interval and timeout must be at least 1 ms");
  if (options.rise == 0 || options.fall == 0)
    return fail(Fault::invalid, "rise and fall must be at least 1");
  auto keeper =
      std::make_unique<Registration::Keeper>(object_, std::move(instance), std::move(options));
  COTERIE_CHECK(keeper->start(limit));
  return Registration(std::move(keeper));
}

Registration::Registration(std::unique_ptr<Keeper> keeper) : keeper_(std::move(keeper)) {}
Registration::Registration(Registration&& other) noexcept = default;

Registration& Registration::operator=(Registration&& other) noexcept {
  const Registration replaced(std::exchange(keeper_, std::move(other.keeper_)));
  return *this;
}

Registration::~Registration() { (void)leave(client::Limit::in(seconds(2))); }

bool Registration::valid() const { return keeper_ && keeper_->valid(); }

Result<void> Registration::wait_up(const client::Limit& limit) const {
  if (!keeper_) return fail(Fault::invalid, "the registration was moved");
  return keeper_->wait_up(limit);
}

void Registration::drain() const {
  if (keeper_) keeper_->drain();
}

Result<void> Registration::leave(const client::Limit& limit) {
  return keeper_ ? keeper_->leave(limit) : Result<void>();
}

}  // namespace coterie::recipes
