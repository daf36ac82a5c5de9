// See log_time.h.
#include "coterie/server/log_time/log_time.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace coterie::clock {

namespace {
constexpr Duration silence_usual = seconds(60);
constexpr Duration window = seconds(10);
constexpr double lean_max = 0.01;  // of elapsed time
constexpr double brake = 0.5;      // of elapsed time
// A leader asks every second. More at once is a leap, or its machine was suspended.
constexpr int64_t even_step_ms_max = 5'000;
}  // namespace

void LogTime::heard(NodeId peer, WallTime wall, Now now) {
  const int64_t ahead_ms = wall.ms - now.monotonic.ms_floor();
  const auto [at, first] = peers_.try_emplace(peer);
  Peer& known = at->second;
  if (first) {
    known.older = known.newer = {ahead_ms, now.monotonic};
  } else if (wall.ms < known.last_ahead_ms + known.heard.ms_floor() - error_max_ms) {
    // It is earlier than the reading before it, which no delay explains.
    known.outdated_until = now.monotonic + window * 2;
    has_step_back_ = true;
  }
  if (now.monotonic - known.newer.began >= window)
    known.older = std::exchange(known.newer, {ahead_ms, now.monotonic});
  known.newer.ahead_ms = std::max(known.newer.ahead_ms, ahead_ms);
  known.heard = now.monotonic;
  known.last_ahead_ms = ahead_ms;
}

void LogTime::drop_outdated_readings() {
  for (auto& [peer, known] : peers_) {
    for (Window* one : {&known.newer, &known.older}) {
      if (one->ahead_ms - known.last_ahead_ms > even_step_ms_max)
        one->ahead_ms = known.last_ahead_ms;
    }
  }
}

int64_t LogTime::Peer::ahead_ms(Now now) const {
  if (now.monotonic - older.began > window * 2) return newer.ahead_ms;
  return std::max(newer.ahead_ms, older.ahead_ms);
}

// What the wall clocks show that were heard within `silence_max`, this node's own included.
std::vector<int64_t> LogTime::clocks_ms(Now now, Duration silence_max) const {
  std::vector<int64_t> clocks;
  clocks.reserve(peers_.size() + 1);
  clocks.push_back(now.wall.ms);
  for (const auto& [peer, known] : peers_) {
    if (peer == self_ || now.monotonic - known.heard > silence_max) continue;
    clocks.push_back(known.ahead_ms(now) + now.monotonic.ms_floor());
  }
  return clocks;
}

int64_t LogTime::estimate_ms(Now now) const {
  std::vector<int64_t> clocks = clocks_ms(now, silence_usual);
  if (clocks.size() < majority_) clocks = clocks_ms(now, Instant::never() - Instant{0});
  if (clocks.size() < majority_) return now.wall.ms;
  std::sort(clocks.begin(), clocks.end());
  return clocks[(clocks.size() - 1) / 2];
}

int64_t LogTime::majority_behind_ms(int64_t time_ms, Now now) const {
  // A peer's last reading may only have been held up. It counts at once if this node's clock agrees, or
  // after a step back.
  const bool is_own_behind = now.wall.ms < time_ms - error_max_ms;
  std::vector<int64_t> clocks{now.wall.ms};
  for (const auto& [peer, known] : peers_) {
    if (peer == self_ || now.monotonic - known.heard > silence_usual) continue;
    const bool trusts_last = is_own_behind || now.monotonic < known.outdated_until;
    clocks.push_back((trusts_last ? known.last_ahead_ms : known.ahead_ms(now)) +
                     now.monotonic.ms_floor());
  }
  if (clocks.size() < majority_) return 0;
  std::sort(clocks.begin(), clocks.end());
  return std::max<int64_t>(time_ms - clocks[std::max(majority_ - 1, clocks.size() / 2)], 0);
}

void LogTime::lead(int64_t newest_stamp_ms, size_t majority, Now now) {
  majority_ = majority;
  last_ms_ = std::max(newest_stamp_ms, estimate_ms(now));
  exact_ms_ = static_cast<double>(last_ms_);
  since_ = now.monotonic;
  even_since_ms_ = last_ms_;
}

int64_t LogTime::stamp_ms(Now now) {
  const double elapsed_ms =
      std::max<double>(0, static_cast<double>((now.monotonic - since_).ns) / 1e6);
  const double straight = exact_ms_ + elapsed_ms;
  const auto estimate = static_cast<double>(estimate_ms(now));
  const double slower = estimate < straight - error_max_ms ? brake : lean_max;
  const double lean = std::clamp(estimate - straight, -elapsed_ms * slower, elapsed_ms * lean_max);
  exact_ms_ = std::max(straight + lean, estimate - error_max_ms);
  since_ = std::max(since_, now.monotonic);
  const int64_t before_ms = last_ms_;
  last_ms_ = std::max(last_ms_, static_cast<int64_t>(std::floor(exact_ms_)));
  if (last_ms_ - before_ms > even_step_ms_max) even_since_ms_ = last_ms_;
  return last_ms_;
}

int64_t LogTime::reading_ms(Now now) const {
  const int64_t elapsed_ms = std::max<int64_t>(0, (now.monotonic - since_).ms());
  return std::max(last_ms_, static_cast<int64_t>(exact_ms_) + elapsed_ms);
}

}  // namespace coterie::clock
