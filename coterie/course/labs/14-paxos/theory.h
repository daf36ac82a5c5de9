// What the lab expects, from formulas alone. All times are in one unit.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace coterie::labs::consensus::theory {

// To each follower and back: Lamport, "Paxos Made Simple", 2001, section 3.
constexpr uint64_t messages_of_command(size_t nodes) { return 2 * (nodes - 1); }

struct Times {
  double timeout = 0, heartbeat = 0, delay = 0;

  // The last heartbeat left half an interval before the crash, on average.
  constexpr double wait_begins() const { return delay - heartbeat / 2; }

  // The least of m waits that are uniform in [T, 2T] has the mean T + T/(m+1).
  constexpr double first_random_timeout(size_t survivors) const {
    return wait_begins() + timeout + timeout / static_cast<double>(survivors + 1);
  }
  // A timeout for each dead primary in line, then "start view change" and "do view change".
  constexpr double view_change(size_t dead) const {
    return wait_begins() + static_cast<double>(dead) * timeout + 2 * delay;
  }
};

// A proposer's accept reaches the acceptors 3 delays after it began. Its rival hears of the ballot
// after 1, waits, and reaches them 1 later: first, if it waited for less than a delay.
constexpr double undecided_after(uint64_t rounds, double delay, double backoff) {
  double share = 1;
  for (uint64_t i = 0; i < rounds; ++i) share *= delay / std::max(delay, backoff);
  return share;
}

}  // namespace coterie::labs::consensus::theory
