// Retry storms: many clients of one service in virtual time, with the machines of this folder
// alone: the peak of load after an outage, and the system that stays down when all is well again.
//
// Bronson, Aghayev, Charapko, Zhu, "Metastable Failures in Distributed Systems", HotOS 2021.
#include <algorithm>
#include <limits>
#include <map>
#include <numeric>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/client/guard/guarded_call.h"

namespace coterie::guard {
namespace {

constexpr CircuitBreaker::Options never_opens{.calls_min = std::numeric_limits<uint64_t>::max()};
constexpr RetryBudget::Options unlimited{.percent = 1'000'000, .reserve = 1'000'000};

// 1,000 clients lose their connection at once and are refused for 20 s. The most of them that come
// within the same 10 ms after that.
int64_t wave_after_outage(Jitter jitter) {
  constexpr Instant healed{seconds(20).ns};
  const RetryPolicy policy{
      .jitter = jitter, .base = milliseconds(500), .cap = seconds(8), .attempts = 100};
  std::map<int64_t, int64_t> arrivals;  // by 10 ms
  for (uint64_t client = 0; client < 1000; ++client) {
    Instant now;
    Endpoint endpoint{policy, CircuitBreaker(never_opens, now), RetryBudget(unlimited),
                      Random(mix_seed(5, client))};
    GuardedCall call(Repeat::safe, now + seconds(60));
    for (Next next = call.next(endpoint, now); next.action != Action::finished;
         next = call.next(endpoint, now)) {
      if (next.action == Action::wait) {
        now = next.until;
        continue;
      }
      if (now >= healed) ++arrivals[now.ms_floor() / 10];
      call.record(now < healed ? Outcome::failed : Outcome::done, endpoint, now);
    }
    EXPECT_EQ(call.outcome(), Outcome::done);
  }
  int64_t highest = 0;
  for (const auto& [when, count] : arrivals) highest = std::max(highest, count);
  return highest;
}

TEST(RetryStorm, ChanceFlattensTheWaveAfterAnOutage) {
  EXPECT_EQ(wave_after_outage(Jitter::none), 1000);
  EXPECT_LE(wave_after_outage(Jitter::equal), 20);
  EXPECT_LE(wave_after_outage(Jitter::full), 20);
  EXPECT_LE(wave_after_outage(Jitter::decorrelated), 20);
}

struct Load {
  int64_t calls_per_second = 600;
  RetryBudget::Options budget = unlimited;
  CircuitBreaker::Options breaker = never_opens;
};

// A call goes on: at first, after a wait, or because an attempt came to something.
struct Event {
  GuardedCall call;
  size_t client = 0;
  std::optional<Outcome> outcome;
};

// A service that answers 1,000 requests a second, one after the other, and ten clients whose users
// ask at random, whatever becomes of their calls. An attempt is given up after 100 ms; the service
// does not know, and carries it out all the same: that work is lost. It stands still from the 5th
// second to the 8th. Returns how many calls are answered in each second.
std::vector<int64_t> answered(const Load& load, int64_t length_s) {
  constexpr Instant breaks{seconds(5).ns}, healed{seconds(8).ns};
  const RetryPolicy policy{
      .base = milliseconds(50), .attempts = 4, .attempt_timeout = milliseconds(100)};
  const Instant end{seconds(length_s).ns};
  Random random(2021);
  std::vector<Endpoint> clients;
  for (uint64_t i = 0; i < 10; ++i) {
    clients.push_back(
        {policy, CircuitBreaker(load.breaker, {}), RetryBudget(load.budget), Random(i)});
  }
  std::multimap<Instant, Event> agenda;
  const double mean_ns = 1e9 / static_cast<double>(load.calls_per_second);
  for (Instant at; at < end;
       at = at + nanoseconds(static_cast<int64_t>(random.exponential(mean_ns)))) {
    agenda.emplace(at, Event{GuardedCall(Repeat::safe, at + seconds(2)),
                             static_cast<size_t>(random.below(clients.size())),
                             {}});
  }
  std::vector<int64_t> log(static_cast<size_t>(length_s));
  Instant free_at;  // when the service has done all that it was ever asked
  while (!agenda.empty() && agenda.begin()->first < end) {
    auto [now, event] = *agenda.begin();
    agenda.erase(agenda.begin());
    Endpoint& client = clients[event.client];
    if (event.outcome) event.call.record(*event.outcome, client, now);
    if (event.outcome == Outcome::done) ++log[static_cast<size_t>(now.ns / seconds(1).ns)];

    const Next next = event.call.next(client, now);
    if (next.action == Action::wait)
      agenda.emplace(next.until, Event{event.call, event.client, {}});
    if (next.action != Action::attempt) continue;
    if (now >= breaks) free_at = std::max(free_at, healed);
    free_at = std::max(free_at, now) + milliseconds(1);
    const bool in_time = free_at <= next.until;
    agenda.emplace(in_time ? free_at : next.until,
                   Event{event.call, event.client, in_time ? Outcome::done : Outcome::unknown});
  }
  return log;
}

// Of the calls in a stretch, in percent, how many are answered.
double answered_percent(const Load& load, int64_t from_s, int64_t to_s) {
  const std::vector<int64_t> log = answered(load, to_s);
  const int64_t sum = std::accumulate(log.begin() + from_s, log.end(), int64_t{0});
  return 100.0 * static_cast<double>(sum) /
         static_cast<double>((to_s - from_s) * load.calls_per_second);
}

// 600 calls a second are well below 1,000, but four times 600 are not: every call times out,
// because every call is made four times, because every call times out.
TEST(RetryStorm, WithoutGuardsTheSystemStaysDownWhenAllIsWellAgain) {
  EXPECT_NEAR(answered_percent({}, 0, 5), 100, 5);
  EXPECT_LE(answered_percent({}, 10, 60), 1);
}

TEST(RetryStorm, WithABudgetItRecovers) {
  EXPECT_NEAR(answered_percent({.budget = {.percent = 10, .reserve = 10}}, 20, 60), 100, 5);
}

TEST(RetryStorm, WithABreakerItRecovers) {
  EXPECT_NEAR(answered_percent({.breaker = {.open_for = seconds(1)}}, 20, 60), 100, 5);
}

// It recovers alone from a load that it could bear if all calls needed all attempts: 1,000 / 4
// without a budget, 1,000 / 1.1 with one of 10 %.
TEST(RetryStorm, TheLoadFromWhichItRecoversIsTheCapacityOverTheAttempts) {
  EXPECT_NEAR(answered_percent({.calls_per_second = 230}, 50, 70), 100, 5);
  EXPECT_LE(answered_percent({.calls_per_second = 270}, 50, 70), 1);
  const RetryBudget::Options budget{.percent = 10, .reserve = 10};
  EXPECT_NEAR(answered_percent({.calls_per_second = 850, .budget = budget}, 50, 70), 100, 5);
  EXPECT_LE(answered_percent({.calls_per_second = 950, .budget = budget}, 50, 70), 1);
}

}  // namespace
}  // namespace coterie::guard
