// See traffic.h.
#include "coterie/server/connection/clients/traffic.h"

#include <utility>

#include "coterie/server/connection/clients/client.h"

namespace coterie::server {

uint64_t Traffic::output_bytes() const {
  uint64_t bytes = counters_.output_bytes;
  for (const auto& [id, client] : clients_.all()) bytes += client->outbox().total_bytes();
  return bytes;
}

void Traffic::reset() {
  counters_ = Counters{};
  counters_.output_bytes -= output_bytes();  // what open connections have sent counts no more
  sampled_ = {};
}

void Traffic::sample(Instant now) {
  const double since = (now - sampled_at_).seconds();
  const Amounts total{static_cast<double>(counters_.commands),
                      static_cast<double>(counters_.input_bytes),
                      static_cast<double>(output_bytes())};
  const Amounts before = std::exchange(sampled_, total);
  per_second_ = {(total.commands - before.commands) / since,
                 (total.input_bytes - before.input_bytes) / since,
                 (total.output_bytes - before.output_bytes) / since};
  sampled_at_ = now;
}

}  // namespace coterie::server
