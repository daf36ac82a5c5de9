// See call_plan.h.
#include "coterie/client/call_plan.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"

namespace coterie::client {

namespace {

// How often a call looks whether probes or other calls have changed what the router knows.
constexpr Duration look_interval = milliseconds(100);
// A silent connection may be dead although its node is well, as behind a load balancer.
constexpr Duration same_node_after = seconds(2);

}  // namespace

CallPlan::CallPlan(Router& router, const CallRules& rules, Instant now)
    : router_(router), rules_(rules), began_(now), next_at_(now) {
  router_.count_call();
}

CallPlan::Attempt& CallPlan::open_attempt(int number) {
  const auto found = std::ranges::find(open_, number, &Attempt::number);
  COTERIE_ASSERT(found != open_.end());
  return *found;
}

void CallPlan::end(int number, std::optional<guard::Outcome> outcome, Instant now) {
  const Attempt& attempt = open_attempt(number);
  if (outcome.value_or(guard::Outcome::unknown) == guard::Outcome::unknown)
    in_doubt_ |= attempt.sent;
  router_.finish(attempt.ticket, outcome, now);
  open_.erase(open_.begin() + (&attempt - open_.data()));
}

bool CallPlan::may_have_written() const {
  return rules_.has_written || (in_doubt_ && rules_.kind != CallKind::read);
}

CallPlan::Step CallPlan::wait_until(Instant at) const {
  for (const Attempt& attempt : open_) {
    if (rules_.attempt_timeout) at = std::min(at, attempt.heard_at + *rules_.attempt_timeout);
  }
  return {.kind = Step::wait, .until = std::min(at, rules_.deadline)};
}

CallPlan::Step CallPlan::drop(int number, Instant now) {
  end(number, std::nullopt, now);
  return {.kind = Step::drop, .attempt = number};
}

CallPlan::Step CallPlan::next(Instant now) {
  if (now >= rules_.deadline || (rules_.kind == CallKind::block && in_doubt_)) return {};
  for (const Attempt& attempt : open_) {
    if (!rules_.attempt_timeout || now - attempt.heard_at < *rules_.attempt_timeout) continue;
    const int number = attempt.number;
    failed(number, guard::Outcome::unknown,
           {Fault::timed_out, router_.url(attempt.ticket.route).address() + ": no reply in time"},
           now);
    return {.kind = Step::drop, .attempt = number};
  }
  const auto sender = std::ranges::find(open_, true, &Attempt::sent);
  if (is_exclusive() && sender != open_.end()) return wait_for_sender(*sender, now);
  if (is_hopeless(now)) return {};
  // The first attempt stays, because a long command needs one that is never interrupted.
  if (open_.size() > open_max) return drop(open_[1].number, now);
  return now < next_at_ ? wait_until(next_at_) : start_or_wait(now);
}

CallPlan::Step CallPlan::wait_for_sender(const Attempt& sender, Instant now) {
  for (const Attempt& other : open_) {
    if (other.sent) continue;
    const int number = other.number;
    end(number, number < sender.number ? std::optional(guard::Outcome::failed) : std::nullopt, now);
    return {.kind = Step::drop, .attempt = number};
  }
  if (rules_.kind == CallKind::ask) return wait_until(Instant::never());
  if (router_.should_leave(sender.ticket.route, sender.ticket.began)) return {};
  return wait_until(now + look_interval);
}

// A refusal by one node may be that node's own trouble, such as an expired certificate.
bool CallPlan::is_hopeless(Instant now) const {
  if (!open_.empty() || failures_ == 0) return false;
  if (now < rules_.retry_until && !(refusal_ && !may_have_written())) return false;
  return std::ranges::all_of(router_.routes(),
                             [this](RouteId route) { return failed_ever_.contains(route); });
}

std::optional<Ticket> CallPlan::choose(Instant now) {
  std::set<RouteId> busy;
  for (const Attempt& attempt : open_) {
    // The longer a call has taken, the longer it waits, so that a slow command is repeated rarely.
    const Duration patience = std::max(same_node_after, attempt.ticket.began - began_);
    if (is_exclusive() || now - attempt.heard_at < patience) busy.insert(attempt.ticket.route);
  }
  std::set<RouteId> tried = failed_in_round_;
  for (const Attempt& attempt : open_) tried.insert(attempt.ticket.route);
  if (auto ticket = router_.choose(rules_.kind, tried, now, rules_.slot)) return ticket;
  if (now >= rules_.retry_until) return std::nullopt;
  failed_in_round_.clear();
  return router_.choose(rules_.kind, busy, now, rules_.slot);
}

CallPlan::Step CallPlan::start_or_wait(Instant now) {
  if (!std::exchange(is_paid_, true)) {
    next_at_ = now + router_.charge_retry();
    if (now < next_at_) return wait_until(next_at_);
  }
  const std::optional<Ticket> ticket = choose(now);
  if (!ticket) {
    next_at_ = now + look_interval;
    return wait_until(next_at_);
  }
  is_paid_ = false;
  open_.push_back({++attempts_, *ticket, now});
  heard(attempts_, now);
  return {.kind = Step::start, .attempt = attempts_, .route = ticket->route};
}

void CallPlan::heard(int attempt, Instant now) {
  open_attempt(attempt).heard_at = now;
  // Only a read's second attempt comes early.
  const Duration patience = router_.patience(attempts_ == 1 ? rules_.kind : CallKind::write);
  // A call with a short deadline must get to another node too.
  next_at_ = now + std::min(patience, (rules_.deadline - began_) / 3);
}

bool CallPlan::may_send(int attempt, Instant now) {
  if (now >= rules_.deadline) return false;
  if (is_exclusive() && std::ranges::count(open_, true, &Attempt::sent) > 0) return false;
  return open_attempt(attempt).sent = true;
}

void CallPlan::failed(int attempt, guard::Outcome outcome, Error why, Instant now) {
  const RouteId route = open_attempt(attempt).ticket.route;
  if (why.fault == Fault::refused && router_.is_trusted(route) && !refusal_) refusal_ = why;
  if (failed_in_round_.empty()) failure_ = std::move(why);
  failed_in_round_.insert(route);
  failed_ever_.insert(route);
  end(attempt, outcome, now);
  next_at_ = now + router_.backoff(++failures_);
}

void CallPlan::answered(int attempt, Instant now) {
  // An attempt that a later one has overtaken counts against its node.
  while (open_.front().number < attempt) end(open_.front().number, guard::Outcome::unknown, now);
  end(attempt, guard::Outcome::done, now);
}

void CallPlan::close(Instant now) {
  if (!open_.empty()) silent_node_ = router_.url(open_.front().ticket.route).address();
  while (!open_.empty()) end(open_.front().number, std::nullopt, now);
}

Error CallPlan::error() const {
  Error error{Fault::timed_out, next_at_ > began_ ? "all nodes have been failing"
                                                  : "the call was cancelled, or had no time left"};
  if (!silent_node_.empty()) {
    error.message = silent_node_ + ": no reply in time";
  } else if (refusal_) {
    error = *refusal_;
  } else if (failure_) {
    error.message = failure_->message;
    if (rules_.kind == CallKind::ask) error.fault = failure_->fault;
  }
  if (!may_have_written()) return error;
  if (rules_.kind != CallKind::ask)
    error.message.insert(0, "the command may or may not have been executed: ");
  return {Fault::outcome_unknown, std::move(error.message)};
}

}  // namespace coterie::client
