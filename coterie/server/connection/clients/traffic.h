// What INFO tells about the traffic of all clients of a node: totals, and rates of the last second.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/server/connection/clients/clients.h"
#include "coterie/server/connection/statistics/measurements.h"

namespace coterie::server {

class Traffic {
 public:
  Traffic(const Clients& clients, Counters& counters) : clients_(clients), counters_(counters) {}

  void start(Instant now) { sampled_at_ = now; }
  // Updates the rates once a second. True: it has done so.
  bool sample_if_due(Instant now) {
    if (now - sampled_at_ < seconds(1)) return false;
    sample(now);
    return true;
  }
  void reset();

  struct Amounts {
    double commands = 0, input_bytes = 0, output_bytes = 0;
  };
  const Amounts& per_second() const { return per_second_; }
  uint64_t output_bytes() const;  // of all connections, open or gone

 private:
  void sample(Instant now);

  const Clients& clients_;
  Counters& counters_;
  Instant sampled_at_;
  Amounts sampled_, per_second_;
};

}  // namespace coterie::server
