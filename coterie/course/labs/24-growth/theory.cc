// See theory.h.
#include "coterie/course/labs/24-growth/theory.h"

#include <cmath>

#include "coterie/base/random.h"

namespace coterie::labs::growing {

double expect_throughput(size_t machines, double own, double shared) {
  double throughput = 0, queue = 0;
  for (size_t n = 1; n <= machines; ++n) {
    const double at_database = shared * (1 + queue);  // one who comes sees the queue of n - 1
    throughput = static_cast<double>(n) / (own + at_database);
    queue = throughput * at_database;
  }
  return throughput;
}

double expect_overload_s(int64_t replicas, int64_t target_percent, int64_t factor, double startup_s,
                         double interval_s) {
  int rounds = 0;
  for (int64_t n = replicas; 100 * n < replicas * target_percent * factor; ++rounds)
    n = (100 * n + target_percent - 1) / target_percent;
  if (rounds == 0) return 0;
  return interval_s / 2 + (rounds - 1) * std::ceil(startup_s / interval_s) * interval_s + startup_s;
}

double expect_job_time(double work, double interval, double checkpoint, double restart,
                       double lifetime) {
  return work / interval * lifetime * portable_exp(restart / lifetime) *
         (portable_exp((interval + checkpoint) / lifetime) - 1);
}

double young_interval(double checkpoint, double lifetime) {
  return std::sqrt(2 * checkpoint * lifetime);
}

}  // namespace coterie::labs::growing
