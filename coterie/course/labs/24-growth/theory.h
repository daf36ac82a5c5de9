// Formulas for throughput, growth and checkpoints. The experiments use none of them.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::labs::growing {

// Requests in a unit of time, of machines that alternate between `own` work and a queue for
// `shared` work: the machine repairman model, by mean value analysis (Reiser & Lavenberg, 1980).
double expect_throughput(size_t machines, double own, double shared);

// Seconds until `replicas` have become enough for `factor` times their load, if they are multiplied
// by 100 / target_percent in each round. REQUIRES: target_percent < 100
double expect_overload_s(int64_t replicas, int64_t target_percent, int64_t factor, double startup_s,
                         double interval_s);

// Daly, "A higher order estimate of the optimum checkpoint interval for restart dumps", 2006.
double expect_job_time(double work, double interval, double checkpoint, double restart,
                       double lifetime);
// Young, "A first order approximation to the optimum checkpoint interval", 1974.
double young_interval(double checkpoint, double lifetime);

}  // namespace coterie::labs::growing
