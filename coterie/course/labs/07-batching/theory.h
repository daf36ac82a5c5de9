// The mean cost of batches of each kind, by formula.
#pragma once

#include <cstddef>

#include "coterie/course/labs/07-batching/batches.h"

namespace coterie::labs::batch {

struct Expected {
  double size = 0;       // of a batch
  double latency_s = 0;  // of a request
};

// Natural batches, exactly. The size of a batch is the number of requests that came while the one
// before it was served, but for a server that was idle (Bailey, "On queueing processes with bulk
// service", 1954). Under load the size is near l a / (1 - l c), the latency near 1.5 a / (1 - l c).
// REQUIRES: rate * cost.item_s < 1
Expected natural(const Cost& cost, double rate);

// Fixed ones: waiting for company takes (b - 1) / 2l on average, then comes the batch itself, and
// what it waits for others before it (Kingman's formula, 1962; exact for batches of one).
// REQUIRES: utilization() < 1
double fixed_latency_s(const Cost& cost, double rate, double size);
double company_s(double rate, double size);
// How busy the server is with batches of that size; from 1 on requests pile up for ever.
double utilization(const Cost& cost, double rate, double size);
// With batches of this size, if there were such, the server is always busy: only larger ones keep
// up. REQUIRES: rate * cost.item_s < 1
double size_at_the_wall(const Cost& cost, double rate);
// The one with the least latency. REQUIRES: as above
size_t best_size(const Cost& cost, double rate);

// Lingering ones: 1 + the requests that come in the time, but at most `size`. The size is exact,
// the latency leaves out that batches wait for each other.
Expected lingering(const Cost& cost, double rate, double size, double linger_s);

}  // namespace coterie::labs::batch
