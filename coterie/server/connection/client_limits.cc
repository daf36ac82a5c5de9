// See client_limits.h.
#include "coterie/server/connection/client_limits.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/replica/memory_ceiling.h"

namespace coterie::server {

// A client that waits for the node, or only listens, is not idle.
void close_idle(Services& services) {
  Clients& clients = services.clients();
  const int64_t seconds_max = services.settings().idle_seconds_max;
  if (seconds_max == 0) return;
  for (const auto& [id, client] : clients.all()) {
    if (client->pipeline().waiting() || client->paused() || client->output_bytes() > 0 ||
        client->subscriptions().any() || client->info().monitor || is_throttled(client->info()) ||
        services.bounded_reads().holds(id) ||
        services.now().monotonic - client->info().last_active <= seconds(seconds_max))
      continue;
    services.failovers().close(*client);
  }
}

// Closing the one with the most spares the many that are merely behind. Those with CLIENT
// NO-EVICT come last.
void keep_memory_limit(Services& services) {
  Clients& clients = services.clients();
  if (clients.memory_bytes() == 0) return;
  const auto rank = [](const Client* client) {
    return std::pair(!client->info().no_evict, client->memory_bytes());
  };
  const ConnectionLimits& limits = services.limits();
  const auto maxmemory = static_cast<uint64_t>(services.cluster_settings().maxmemory);
  const uint64_t share = maxmemory / 100 * limits.clients_percent_max;
  const uint64_t memory_limit = services.settings().memory_limit_bytes;
  uint64_t bound = share > 0 ? share : limits.clients_bytes_max;
  if (share == 0 && !limits.clients_bytes_given && memory_limit > 0)
    bound = std::min(bound, node::plan_memory(memory_limit).clients);
  while (clients.memory_bytes() > bound) {
    Client* most = nullptr;
    for (const auto& [id, client] : clients.all()) {
      if (client->cut_off() || client->memory_bytes() == 0) continue;
      if (most == nullptr || rank(client) > rank(most)) most = client;
    }
    if (most == nullptr) return;
    COTERIE_COVERAGE_MARK("the clients together have too much waiting");
    ++services.counters().clients_evicted;
    most->close_for(fmt::format(
        "{} bytes wait for it, more than for any other, and {} for all clients together; the limit "
        "is {} bytes",
        most->memory_bytes(), clients.memory_bytes(), bound));
  }
}

// Whose turn it is to send when the clients' incomplete requests have reached their bound.
void share_input(Services& services) {
  Clients& clients = services.clients();
  // A client cannot complete its request while the node is busy.
  const InputBudget::Decision decision =
      clients.input().decide(services.now().monotonic - services.process().long_work());
  if (Client* late = clients.find(decision.late)) late->give_up_request();
  if (Client* reader = clients.find(decision.reader)) reader->touch();
  for (ClientId id : clients.input().take_released()) {
    if (Client* client = clients.find(id)) client->touch();
  }
}

}  // namespace coterie::server
