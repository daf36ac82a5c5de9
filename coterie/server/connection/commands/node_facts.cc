// See node_facts.h.
#include "coterie/server/connection/commands/node_facts.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/messages/shard_health.h"

namespace coterie::server {

std::string human_bytes(uint64_t bytes) {
  static constexpr const char* units[] = {"B", "K", "M", "G", "T"};
  auto size = static_cast<double>(bytes);
  size_t unit = 0;
  while (size >= 1024 && unit + 1 < std::size(units)) size /= 1024, ++unit;
  return unit == 0 ? fmt::format("{}B", bytes) : fmt::format("{:.2f}{}", size, units[unit]);
}

NodeFacts::NodeFacts(Services& of)
    : services(of), status(of.view().status()), process(of.process().facts()) {
  if (const node::Shards* all = of.administration().shards()) shards = all->health();
  for (const auto& [id, client] : services.clients().all()) {
    clients_bytes += client->total_bytes();
    largest_input_bytes = std::max<uint64_t>(largest_input_bytes, client->input_bytes());
    largest_output_bytes = std::max<uint64_t>(largest_output_bytes, client->output_bytes());
    if (client->subscriptions().any()) ++subscribers;
    if (!client->watches().empty()) ++watching_clients;
    if (client->paused()) ++paused_clients;
  }
}

}  // namespace coterie::server
