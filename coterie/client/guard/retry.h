// Retries with exponential backoff, jitter and a budget. A service that fails for a moment gets the
// retries of all its clients at once if each waits as long as the others: the second peak of load
// is as high as the first. Growing waits make the peaks rarer; only random ones flatten them.
//
// Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015: the four ways to wait.
// Beyer et al., "Site Reliability Engineering", 2016, chapter 21: few attempts, and a budget.
#pragma once

#include <cstdint>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/client/guard/outcome.h"
#include "coterie/client/guard/token_bucket.h"

namespace coterie::guard {

// What a wait is drawn from. `step` is min(cap, base * 2^(retry - 1)).
enum class Jitter : uint8_t {
  none,          // step itself: all come back together
  equal,         // between half of step and step
  full,          // between 0 and step: the flattest load
  decorrelated,  // between base and three times the wait before, at most cap
};
const char* jitter_name(Jitter jitter);

// Is it harmless to carry the request out twice?
enum class Repeat : uint8_t {
  unsafe,  // no: "add one"
  safe,    // it is idempotent, or numbered so that the service carries it out once
};

struct RetryPolicy {
  Jitter jitter = Jitter::full;
  Duration base = milliseconds(100);
  Duration cap = seconds(10);
  int attempts = 3;                       // of one call, with the first
  Duration attempt_timeout = seconds(1);  // an attempt that is not answered by then is `unknown`

  // How long to wait before a retry. `retry`: 1 for the first of a call; `before`: the wait before
  // the last retry, 0 for the first. REQUIRES: 0 < base <= cap <= a year; retry >= 1
  Duration wait(int retry, Duration before, Random& random) const;
};

// Whether an attempt that came to that may be made again: not after an answer, and after silence
// only if it is harmless.
constexpr bool may_retry(Outcome outcome, Repeat repeat) {
  return outcome == Outcome::failed || (outcome == Outcome::unknown && repeat == Repeat::safe);
}

// A budget for the retries of all calls together. Three attempts a call are harmless while few
// fail, and treble the load when all do, which is when the service can bear it least. The budget
// bounds that: of any n requests in a row at most reserve + n * percent / 100 are repeated.
// It is a token bucket whose clock counts requests instead of time.
class RetryBudget {
 public:
  struct Options {
    int64_t percent = 10;  // retries for every 100 requests
    int64_t reserve = 10;  // the most that is saved up, and what there is at first
  };

  // REQUIRES: percent and reserve > 0
  explicit RetryBudget(const Options& options);

  void request();  // a call makes its first attempt
  bool retry();    // whether one more retry is in the budget; then it is spent

  int64_t requests() const { return requests_; }
  int64_t retries() const { return retries_; }

 private:
  TokenBucket bucket_;
  int64_t requests_ = 0;
  int64_t retries_ = 0;
};

}  // namespace coterie::guard
