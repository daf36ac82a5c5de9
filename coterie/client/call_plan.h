// The decisions of one call: when to make another attempt, and how the call ends. It does no I/O and
// reads no clock.
//
// A silent node may be dead or only slow, and nobody can tell which. So an attempt is not given up for
// its silence. The call makes a further attempt at another node, and takes the first answer. See Dean
// and Barroso, "The Tail at Scale", 2013, on hedged requests. ONCE makes that safe for writes too.
//
// Backoff, the retry budget and the circuit breakers only delay attempts. None of them ends a call.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/router.h"

namespace coterie::client {

struct CallRules {
  CallKind kind = CallKind::read;
  Instant deadline = Instant::never();
  // From then on, the call ends as soon as it has tried every node and no attempt is open.
  Instant retry_until = Instant::never();
  // An attempt fails when its node has been silent for so long.
  std::optional<Duration> attempt_timeout = {};
  // An earlier step of the caller's operation may have changed data.
  bool has_written = false;
  std::optional<uint16_t> slot = {};  // see likely_slot()
};

// The caller holds the router's lock during each method, and ends every plan with close().
class CallPlan {
 public:
  static constexpr size_t open_max = 4;

  struct Step {
    enum Kind { start, drop, wait, give_up };
    Kind kind = give_up;
    int attempt = 0;     // start: its new number; drop: the one to close
    RouteId route = {};  // start
    Instant until = {};  // wait: ask again then, or when something has happened
  };

  CallPlan(Router& router, const CallRules& rules, Instant now);

  Step next(Instant now);

  // Bytes have moved on the attempt's connection.
  void heard(int attempt, Instant now);
  // Asks whether the attempt may send the request, which counts as sent if so.
  bool may_send(int attempt, Instant now);
  // REQUIRES: `outcome` is failed or unknown. Fault::refused: this node will not serve the client.
  void failed(int attempt, guard::Outcome outcome, Error why, Instant now);
  // The call has its answer.
  void answered(int attempt, Instant now);
  void close(Instant now);

  // After close(): whether an attempt that was not answered may have been executed, or may yet be.
  bool is_in_doubt() const { return in_doubt_; }
  // After close(), without an answer.
  Error error() const;

 private:
  struct Attempt {
    int number = 0;
    Ticket ticket;
    Instant heard_at;
    bool sent = false;
  };

  bool is_exclusive() const {
    return rules_.kind == CallKind::block || rules_.kind == CallKind::ask;
  }
  bool may_have_written() const;
  Attempt& open_attempt(int number);
  void end(int number, std::optional<guard::Outcome> outcome, Instant now);
  Step drop(int number, Instant now);
  Step wait_for_sender(const Attempt& sender, Instant now);
  Step start_or_wait(Instant now);
  std::optional<Ticket> choose(Instant now);
  bool is_hopeless(Instant now) const;
  Step wait_until(Instant at) const;

  Router& router_;
  CallRules rules_;
  Instant began_;
  Instant next_at_;  // of the next attempt
  std::vector<Attempt> open_;
  std::set<RouteId> failed_in_round_, failed_ever_;
  int attempts_ = 0, failures_ = 0;
  bool is_paid_ = true;  // the next attempt, from the retry budget
  bool in_doubt_ = false;
  std::optional<Error> refusal_, failure_;
  std::string silent_node_;
};

}  // namespace coterie::client
