// See theory.h. Solved in small steps of time.
#include "coterie/course/labs/20-retry-storms/theory.h"

#include <algorithm>
#include <cmath>

namespace coterie::labs::storms {

namespace {

constexpr uint32_t steps_per_second = 50;
constexpr double step = 1.0 / steps_per_second;

size_t steps_in(double span) { return static_cast<size_t>(std::llround(span / step)); }

// The first attempts, or the second ones, and so on.
struct Stream {
  double arriving = 0;         // in the present step
  std::vector<double> change;  // of `arriving`, at each step

  void spread(double work, size_t from, size_t steps) {
    const double each = work / static_cast<double>(steps);
    if (from < change.size()) change[from] += each;
    if (from + steps < change.size()) change[from + steps] -= each;
  }
};

}  // namespace

Flow solve(const Fluid& fluid) {
  const size_t steps = size_t{fluid.length} * steps_per_second;
  const size_t stall_at = steps_in(fluid.stall_at), timeout = steps_in(fluid.timeout);
  std::vector<Stream> streams(fluid.attempts, {0, std::vector<double>(steps)});
  streams[0].arriving = fluid.load * step;
  Flow flow{std::vector<double>(fluid.length), std::vector<double>(fluid.length)};
  double backlog = 0, tokens = fluid.reserve;
  for (size_t i = 0; i < steps; ++i) {
    if (i == stall_at) backlog += fluid.stall;  // to those behind it a stall is one long request
    double arriving = 0;
    for (Stream& stream : streams) arriving += stream.arriving += stream.change[i];
    flow.attempts[i / steps_per_second] += arriving;
    tokens = std::min(fluid.reserve, tokens + fluid.budget.value_or(0) * streams[0].arriving);

    if (backlog >= fluid.timeout) {
      const double wanted = arriving - streams.back().arriving;
      const double granted = fluid.budget && wanted > tokens ? tokens / wanted : 1;
      tokens = std::max(0.0, tokens - wanted);
      size_t window = std::max<size_t>(1, steps_in(fluid.backoff));
      for (size_t k = 1; k < streams.size(); ++k, window *= 2)
        streams[k].spread(granted * streams[k - 1].arriving, i + timeout, window);
    } else if (const size_t answered_at = i + steps_in(backlog); answered_at < steps) {
      flow.answers[answered_at / steps_per_second] += arriving;
      flow.answered += arriving / (fluid.load * fluid.length);
    }
    backlog = std::max(0.0, backlog + arriving - step);
  }
  return flow;
}

}  // namespace coterie::labs::storms
