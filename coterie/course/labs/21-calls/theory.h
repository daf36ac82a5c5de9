// What calls cost, by formula: a latency, an overhead for each message and a time for each byte, as
// in the LogGP model (Alexandrov, Ionescu, Schauser and Scheiman, 1995).
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/base/random.h"
#include "coterie/course/labs/21-calls/fetch.h"

namespace coterie::labs::remote_calls {

inline double line_s(const Costs& costs, double bytes) {
  return 8 * (bytes + header_bytes) / costs.bits_per_second;
}

// Calls go in rounds of `in_flight`. Within a round the slower of processor and line sets the pace,
// and a round lasts at least as long as one call. REQUIRES: per_call divides items
inline double expected_s(const Plan& plan, const Costs& costs) {
  const double processor = (costs.overhead + costs.work * plan.per_call).seconds();
  const double line = line_s(costs, static_cast<double>(plan.per_call * costs.item_bytes));
  const double call = (costs.round_trip * (1 + plan.handshakes)).seconds() + processor + line;
  const double gap = std::max(processor, line);
  const int64_t later_calls = plan.items / plan.per_call - 1;
  const int64_t rounds = later_calls / plan.in_flight, rest = later_calls % plan.in_flight;
  const double round = std::max(call, gap * static_cast<double>(plan.in_flight));
  return call + round * static_cast<double>(rounds) + gap * static_cast<double>(rest);
}

// Of a stream of messages of that size.
inline double expected_bytes_per_second(const Costs& costs, double bytes) {
  return bytes / std::max(costs.overhead.seconds(), line_s(costs, bytes));
}

// That a request or a reply of so many calls is lost.
inline double chance_of_loss(double loss, int64_t calls) {
  return 1 - portable_pow(1 - loss, 2 * static_cast<double>(calls));
}

}  // namespace coterie::labs::remote_calls
