// See subscriptions.h.
#include "coterie/server/connection/pubsub/subscriptions.h"

#include "coterie/server/state/text/glob.h"

namespace coterie::server {

void Subscriptions::add(Subscription kind, std::string_view name, ClientId client) {
  Table& table = tables_[static_cast<size_t>(kind)];
  auto found = table.find(name);
  if (found == table.end()) {
    found = table.emplace(name, std::set<ClientId>{}).first;
    bytes_ += bytes_of(name);
  }
  found->second.insert(client);
}

void Subscriptions::remove(Subscription kind, std::string_view name, ClientId client) {
  Table& table = tables_[static_cast<size_t>(kind)];
  const auto found = table.find(name);
  if (found == table.end() || found->second.erase(client) == 0) return;
  if (!found->second.empty()) return;
  bytes_ -= bytes_of(name);
  table.erase(found);
}

bool Subscriptions::matches(std::string_view pattern, std::string_view text) {
  return state::glob_matches(pattern, text);
}

const std::set<ClientId>* Subscriptions::subscribers(std::string_view channel,
                                                     Subscription kind) const {
  const auto found = of(kind).find(channel);
  return found == of(kind).end() ? nullptr : &found->second;
}

std::vector<std::string> Subscriptions::channels_matching(std::string_view pattern,
                                                          Subscription kind) const {
  std::vector<std::string> names;
  for (const auto& [channel, clients] : of(kind)) {
    if (matches(pattern, channel)) names.push_back(channel);
  }
  return names;
}

}  // namespace coterie::server
