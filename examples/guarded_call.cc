// A service stands still for three seconds. What its clients do then decides whether it comes back.
//
// It answers 100 requests a second, one after the other, and 60 calls a second are made: there is
// room to spare. A client that hears nothing for half a second asks again; the service does not
// know and carries out the old request all the same. The naive client tries three times, after 1 s
// and 2 s, like all the others. The guarded one is the same machine with its guards on.
//
// Uses coterie/client/guard alone, in virtual time: no waiting, and the same output every time.
#include "coterie/client/guard/guarded_call.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "coterie/client/guard/monitor.h"

using namespace coterie;
using namespace coterie::guard;

namespace {

constexpr int64_t length_s = 20;
constexpr Instant breaks{seconds(5).ns};
constexpr Instant healed{seconds(8).ns};

struct Second {
  int requests = 0;  // that reach the service
  int answered = 0;  // calls, in time
};

// A call goes on: at first, after a wait, or because an attempt came to something.
struct Event {
  GuardedCall call;
  Monitor::Operation operation;
  std::optional<Outcome> outcome;
};

std::vector<Second> run(Endpoint& endpoint, Monitor& monitor) {
  std::vector<Second> log(2 * length_s);
  std::multimap<Instant, Event> agenda;
  for (int64_t i = 0; i < 60 * length_s; ++i) {
    const Instant at = Instant{} + seconds(i) / 60;
    agenda.emplace(at, Event{GuardedCall(Repeat::safe, at + seconds(10)), monitor.begin(at), {}});
  }
  Instant free_at;  // when the service has done all that it was ever asked
  while (!agenda.empty()) {
    auto [now, event] = *agenda.begin();
    agenda.erase(agenda.begin());
    Second& second = log[static_cast<size_t>(now.ms_floor() / 1000)];
    if (event.outcome) event.call.record(*event.outcome, endpoint, now);
    if (event.outcome == Outcome::done) ++second.answered;

    const Next next = event.call.next(endpoint, now);
    if (next.action == Action::finished) monitor.end(event.operation, event.call.outcome(), 0, now);
    if (next.action == Action::wait)
      agenda.emplace(next.until, Event{event.call, event.operation, {}});
    if (next.action != Action::attempt) continue;
    ++second.requests;
    if (now >= breaks) free_at = std::max(free_at, healed);
    free_at = std::max(free_at, now) + milliseconds(10);
    const bool in_time = free_at <= next.until;
    agenda.emplace(in_time ? free_at : next.until,
                   Event{event.call, event.operation, in_time ? Outcome::done : Outcome::unknown});
  }
  return log;
}

// What the client's monitor says of all its calls, each measured from when it was due.
void show(const char* client, const Monitor& monitor) {
  const Tally tally = monitor.total(Instant{} + seconds(2 * length_s));
  fmt::print("  {:<8} {:>4} of {} calls answered; half took at most {:.2f} s, 99 of 100 {:.2f} s\n",
             client, tally.count(Outcome::done), tally.operations(),
             static_cast<double>(tally.latency_ns.quantile(0.5)) / 1e9,
             static_cast<double>(tally.latency_ns.quantile(0.99)) / 1e9);
}

}  // namespace

int main() {
  const Duration patience = milliseconds(500);
  Endpoint naive{
      {.jitter = Jitter::none, .base = seconds(1), .attempts = 3, .attempt_timeout = patience},
      CircuitBreaker({.calls_min = UINT64_MAX}, Instant{}),       // never opens
      RetryBudget({.percent = 1'000'000, .reserve = 1'000'000}),  // never spent
      Random(1)};
  Endpoint guarded{{.jitter = Jitter::full, .attempts = 3, .attempt_timeout = patience},
                   CircuitBreaker({.window = seconds(2), .open_for = seconds(1)}, Instant{}),
                   RetryBudget({.percent = 10, .reserve = 10}),
                   Random(1)};
  Monitor of_naive({}, Instant{}), of_guarded({}, Instant{});
  const std::vector<Second> without = run(naive, of_naive);
  const std::vector<Second> with = run(guarded, of_guarded);

  fmt::print("          naive client          guarded client\n");
  fmt::print("second    requests  answered    requests  answered\n");
  for (size_t i = 0; i < length_s; ++i) {
    const bool still = i >= 5 && i < 8;
    fmt::print("{:>6} {} {:>8}  {:>8}    {:>8}  {:>8}\n", i, still ? '*' : ' ', without[i].requests,
               without[i].answered, with[i].requests, with[i].answered);
  }
  fmt::print("* the service stands still\n\nThe guarded client's breaker:\n");
  for (const auto& transition : guarded.breaker.transitions()) {
    fmt::print("  {}\n", transition_text(transition));
  }
  fmt::print("\nIn the last second {} of 60 calls were answered without guards, {} with them.\n",
             without[length_s - 1].answered, with[length_s - 1].answered);
  fmt::print("\nAll calls, as the clients' monitors saw them:\n");
  show("naive", of_naive);
  show("guarded", of_guarded);
}
