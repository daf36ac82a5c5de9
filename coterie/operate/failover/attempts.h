// Failover for programs that stream over a connection of their own, and so cannot use client::Client.
// The client library decides which node to try and when (client/call_plan.h).
#pragma once

#include <algorithm>
#include <functional>

#include "coterie/client/call_plan.h"

namespace coterie::failover {

struct Clock {
  std::function<Instant()> now;
  std::function<void(Duration)> wait;  // may return early
};

// Makes one attempt after another, until one succeeds or the plan gives up. Errors as CallPlan::error().
inline Result<void> try_nodes(client::Router& router, const client::CallRules& rules,
                              const Clock& clock,
                              const std::function<Result<void>(client::RouteId)>& attempt) {
  using Step = client::CallPlan::Step;
  client::CallPlan plan(router, rules, clock.now());
  for (Step step = plan.next(clock.now()); step.kind != Step::give_up;
       step = plan.next(clock.now())) {
    if (step.kind == Step::wait) clock.wait(std::max(step.until - clock.now(), Duration{}));
    if (step.kind != Step::start) continue;
    const Result<void> done = attempt(step.route);
    if (done) {
      plan.answered(step.attempt, clock.now());
      plan.close(clock.now());
      return {};
    }
    plan.failed(step.attempt, guard::Outcome::failed, done.error(), clock.now());
  }
  plan.close(clock.now());
  return std::unexpected(plan.error());
}

}  // namespace coterie::failover
