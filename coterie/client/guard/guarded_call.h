// One call with a deadline, a circuit breaker and retries, combined in the order that works:
//
//   deadline   is there time left? The caller's patience bounds everything else.
//   breaker    is it worth asking? Before every attempt, not once a call: it counts each.
//   retry      may it be asked again, by the outcome, the number of attempts and the budget?
//   attempt    the request itself, with a time limit of its own.
//
// In another order the guards defeat each other. A breaker around the retries sees one failure
// where there were three, and lets a call go on hammering after it should have opened; a deadline
// for each attempt alone lets a call take as long as all of them and the waits between.
//
// The machine sends nothing. Its user asks next() and does what it says:
//
//   GuardedCall call(Repeat::safe, now + seconds(5));
//   for (Next next = call.next(endpoint, now);; next = call.next(endpoint, now)) {
//     attempt   send the request; call.record() when it is answered or the connection breaks, and
//               with Outcome::unknown at next.until
//     wait      ask again at next.until
//     finished  next.reason says why, call.outcome() what came of the call
//   }
//
// Cost: at most `attempts` requests; over all calls at most those of the budget besides the first.
#pragma once

#include <cstdint>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/client/guard/circuit_breaker.h"
#include "coterie/client/guard/outcome.h"
#include "coterie/client/guard/retry.h"

namespace coterie::guard {

// What a client keeps of one endpoint; all its calls there share it.
struct Endpoint {
  RetryPolicy policy;
  CircuitBreaker breaker;
  RetryBudget budget;
  Random random;
};

enum class Action : uint8_t { attempt, wait, finished };

// Why a call has ended.
enum class Reason : uint8_t {
  answered,
  deadline,        // no time is left, or would be after the next wait
  breaker_open,    // the endpoint is failing: fail fast
  not_repeatable,  // it may have been carried out, and twice would be wrong
  attempts,        // as many as the policy allows
  budget,          // too many of all calls are being repeated
};

struct Next {
  Action action = Action::finished;
  Instant until;  // attempt: its time limit, never after the deadline; wait: when to ask again
  Reason reason = Reason::answered;
};

class GuardedCall {
 public:
  // An instant, not a length of time, so that a service can hand on what its own caller gave it.
  GuardedCall(Repeat repeat, Instant deadline) : repeat_(repeat), deadline_(deadline) {}

  // REQUIRES: no attempt is under way. The same endpoint every time.
  Next next(Endpoint& endpoint, Instant now);
  // What came of the attempt, once for each. REQUIRES: one is under way
  void record(Outcome outcome, Endpoint& endpoint, Instant now);

  // Of the whole call: once an attempt's outcome is unknown, only an answer to a later one changes
  // that. Before the first attempt: failed.
  Outcome outcome() const { return outcome_; }
  int attempts() const { return attempts_; }

 private:
  void finish(Reason reason);
  void plan_retry(Outcome outcome, Endpoint& endpoint, Instant now);

  Repeat repeat_;
  Instant deadline_;
  Outcome outcome_ = Outcome::failed;
  int attempts_ = 0;
  bool under_way_ = false;
  bool finished_ = false;
  Reason reason_ = Reason::answered;
  CircuitBreaker::Permit permit_;  // of the attempt under way
  Duration wait_;                  // before the last retry
  Instant retry_at_{INT64_MIN};
};

}  // namespace coterie::guard
