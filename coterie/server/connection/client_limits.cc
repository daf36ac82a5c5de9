// See client_limits.h.
#include "coterie/server/connection/client_limits.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/services/services.h"

namespace coterie::server {

namespace {

// A client can neither send nor read while the node is busy.
Instant time_for_clients(const Services& services) {
  return services.now().monotonic - services.process().long_work();
}

enum class Among : uint8_t { all, those_not_reading };

// Closing the one with the most spares the many that are merely behind. Those with CLIENT
// NO-EVICT come last. False: there is none.
bool close_largest(Services& services, uint64_t bound, Among among) {
  Clients& clients = services.clients();
  const auto rank = [](const Client* client) {
    return std::pair(!client->info().no_evict, client->memory_bytes());
  };
  Client* most = nullptr;
  for (const auto& [id, client] : clients.all()) {
    if (client->cut_off() || client->memory_bytes() == 0) continue;
    if (among != Among::all && !clients.output().has_stopped_reading(client->backlog())) continue;
    if (most == nullptr || rank(client) > rank(most)) most = client;
  }
  if (most == nullptr) return false;
  COTERIE_COVERAGE_MARK("the clients together have too much waiting");
  ++services.counters().clients_evicted;
  most->close_for(fmt::format(
      "{} bytes wait for it, more than for any other{}, and {} for all clients together; the limit "
      "is {} bytes",
      most->memory_bytes(), among == Among::all ? "" : " that does not read",
      clients.memory_bytes(), bound));
  return true;
}

// Returns true if some wait for room, and none that needs much of it goes on.
bool resume_where_there_is_room(Services& services) {
  OutputBudget& budget = services.clients().output();
  if (budget.waiting().empty()) return false;
  std::vector<Client*> resumed;
  bool lacks_room = false, moves = false;
  std::erase_if(budget.waiting(), [&](ClientId id) {
    Client* client = services.clients().find(id);
    const Backlog backlog = client->backlog();
    const OutputBudget::Need need = budget.need_of(backlog);
    lacks_room |= need == OutputBudget::Need::room;
    if (need != OutputBudget::Need::nothing) return false;
    moves |= backlog.usual_reply_bytes > services.limits().output.free_bytes;
    resumed.push_back(client);
    return true;
  });
  services.scheduler().schedule_fairly(std::move(resumed));
  return lacks_room && !moves;
}

void end_standstill(Services& services) {
  OutputBudget& budget = services.clients().output();
  const uint64_t bound = budget.bound(), held_before = budget.held_bytes();
  while (budget.held_bytes() > bound / 2 &&
         close_largest(services, bound, Among::those_not_reading)) {
  }
  if (budget.full()) {
    while (budget.held_bytes() > bound && close_largest(services, bound, Among::all)) {
    }
  }
  services.want_turn();
  if (budget.held_bytes() < held_before) return;
  // The room is taken by slow readers or by subscriptions. The next replies may well be small.
  for (const ClientId id : budget.waiting()) {
    Pipeline& pipeline = services.clients().find(id)->pipeline();
    pipeline.assume_replies_of(
        std::min<uint64_t>(pipeline.usual_reply_bytes(), services.limits().output.free_bytes));
  }
}

}  // namespace

// A client that waits for the node, or only listens, is not idle.
void close_idle(Services& services) {
  Clients& clients = services.clients();
  const int64_t seconds_max = services.settings().idle_seconds_max;
  if (seconds_max == 0) return;
  for (const auto& [id, client] : clients.all()) {
    if (client->pipeline().waiting() || client->paused() || client->output_bytes() > 0 ||
        client->subscriptions().any() || client->info().monitor || client->info().follows ||
        is_throttled(client->info()) || services.bounded_reads().holds(id) ||
        clients.output().waiting().contains(id) ||
        services.now().monotonic - client->info().last_active <= seconds(seconds_max))
      continue;
    services.failovers().close(*client);
  }
}

void share_output(Services& services) {
  OutputBudget& budget = services.clients().output();
  const ConnectionLimits& limits = services.limits();
  const state::ClusterSettings& settings = services.cluster_settings();
  auto maxmemory = static_cast<uint64_t>(settings.maxmemory);
  if (settings.tiering && settings.memory_ceiling > 0)  // then maxmemory is sized for the disk
    maxmemory = std::min(maxmemory, settings.memory_ceiling);
  const uint64_t share = maxmemory / 100 * limits.clients_percent_max;
  const uint64_t configured = share > 0 ? share : limits.clients_bytes_max;
  budget.begin_turn(
      share > 0 || limits.clients_bytes_given ? configured : limits.output.total_bytes_max,
      services.view().memory_pressure(), time_for_clients(services));
  // As in Redis, maxmemory-clients closes them without waiting.
  while (budget.held_bytes() > configured && close_largest(services, configured, Among::all)) {
  }
  if (budget.full()) {
    for (const auto& [id, client] : services.clients().all()) client->recall_commands();
  }
  if (budget.is_stuck(resume_where_there_is_room(services))) end_standstill(services);
}

// Whose turn it is to send when the clients' incomplete requests have reached their bound.
void share_input(Services& services) {
  Clients& clients = services.clients();
  clients.input().set_bound(
      under_pressure(services.limits().input.total_bytes_max, services.view().memory_pressure()));
  const InputBudget::Decision decision =
      clients.input().decide(time_for_clients(services), !services.scheduler().overloaded());
  if (Client* late = clients.find(decision.late)) late->give_up_request();
  if (Client* reader = clients.find(decision.reader)) reader->touch();
  for (ClientId id : clients.input().take_released()) {
    if (Client* client = clients.find(id)) client->touch();
  }
}

}  // namespace coterie::server
