// A server that takes requests in batches. A batch costs something for itself, a disk's sync or a
// round through the network, and a little for each request in it. Requests come at random
// (Poisson).
//
// When a batch is complete, by plan:
//   fixed      when it has so many requests. The last ones may wait for ever
//   lingering  then, or so long after its first request
//   natural    when the server is free: all that have come by then, be it one
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/client/guard/histogram.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::batch {

struct Cost {
  double batch_s = 0;  // however small it is
  double item_s = 0;   // for each request in it
  double of(double requests) const { return batch_s + item_s * requests; }
};

struct Plan {
  enum class Policy : uint8_t { natural, fixed, lingering };
  Policy policy = Policy::natural;
  size_t size = 1;      // full with so many; natural batches have no limit
  double linger_s = 0;  // lingering ones alone
  // A mistake: each request that comes starts the time anew.
  bool restart = false;
};

struct Batch {
  std::vector<double> came_s;       // its requests
  double complete_s = 0;            // nobody is waited for any more
  double begins_s = 0, ends_s = 0;  // the server's work on it
  double latency_s(size_t i) const { return ends_s - came_s[i]; }
};

struct Served {
  lab::Sample latency_s;      // from a request to its answer
  lab::Sample size;           // of a batch
  lab::Sample company_s;      // from a request until its batch is complete; not of natural ones
  double company_most_s = 0;  // the longest of these
  guard::Histogram latencies_ns;
  uint64_t answered = 0;
  double last_answer_s = 0;
  // How many requests are inside on average, by counting who comes and who leaves; and the product
  // of rate and latency, which is the same (Little 1961).
  double inside = 0;
  double rate_times_latency = 0;
};

// `requests` come, `rate` a second on average; infinity: all at once. Errors are honest when that
// makes some hundred batches. REQUIRES: requests > 0
Served serve(const Plan& plan, const Cost& cost, double rate, uint64_t requests, uint64_t seed);

// The same, batch by batch: for few requests.
std::vector<Batch> batches_of(const Plan& plan, const Cost& cost, double rate, uint64_t requests,
                              uint64_t seed);

}  // namespace coterie::labs::batch
