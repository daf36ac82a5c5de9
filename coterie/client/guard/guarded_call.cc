// See guarded_call.h.
#include "coterie/client/guard/guarded_call.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::guard {

Next GuardedCall::next(Endpoint& endpoint, Instant now) {
  COTERIE_ASSERT(!under_way_);
  if (!finished_ && now >= deadline_) finish(Reason::deadline);
  if (finished_) return {Action::finished, now, reason_};
  if (now < retry_at_) return {Action::wait, retry_at_};
  const auto permit = endpoint.breaker.admit(now);
  if (!permit) {
    finish(Reason::breaker_open);
    return {Action::finished, now, reason_};
  }
  permit_ = *permit;
  if (attempts_ == 0) endpoint.budget.request();
  ++attempts_;
  under_way_ = true;
  return {Action::attempt, std::min(now + endpoint.policy.attempt_timeout, deadline_)};
}

void GuardedCall::record(Outcome outcome, Endpoint& endpoint, Instant now) {
  COTERIE_ASSERT(under_way_);
  under_way_ = false;
  endpoint.breaker.record(permit_, outcome, now);
  // "Not executed" is said of this attempt; an earlier one may still have been.
  if (outcome != Outcome::failed) outcome_ = outcome;
  if (is_answer(outcome)) {
    finish(Reason::answered);
  } else {
    plan_retry(outcome, endpoint, now);
  }
}

// Gives up now rather than after a wait that leads nowhere. The budget comes last: what is not
// going to be made is not paid for.
void GuardedCall::plan_retry(Outcome outcome, Endpoint& endpoint, Instant now) {
  const RetryPolicy& policy = endpoint.policy;
  if (!may_retry(outcome, repeat_)) return finish(Reason::not_repeatable);
  if (attempts_ >= policy.attempts) return finish(Reason::attempts);
  wait_ = policy.wait(attempts_, wait_, endpoint.random);
  retry_at_ = now + wait_;
  if (retry_at_ >= deadline_) return finish(Reason::deadline);
  if (endpoint.breaker.when(now) > retry_at_) return finish(Reason::breaker_open);
  if (!endpoint.budget.retry()) return finish(Reason::budget);
}

void GuardedCall::finish(Reason reason) {
  finished_ = true;
  reason_ = reason;
}

}  // namespace coterie::guard
