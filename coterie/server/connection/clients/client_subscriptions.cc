// See client_subscriptions.h.
#include "coterie/server/connection/clients/client_subscriptions.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/connection/clients/services.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::server {

namespace {

static_assert(ConnectionLimits{}.subscribed_names_bytes_max <=
              state::SessionSubscribers::bytes_max);

// Every replica holds the names of all nodes, so a node may use only its share of the working
// memory. Empty: there is room for `name`.
std::string no_room_error(const Services& services, Subscription kind, std::string_view name) {
  if (services.subscriptions().subscribers(name, kind) != nullptr) return {};
  const uint64_t ceiling = services.cluster_settings().memory_ceiling;
  const uint64_t limit = services.limits().subscribed_names_bytes_max;
  const uint64_t share =
      ceiling == 0 ? limit : state::subscriber_bytes_max(ceiling) / services.nodes();
  const uint64_t bound = std::min(limit, share);
  if (services.subscriptions().bytes() + Subscriptions::bytes_of(name) <= bound) return {};
  return fmt::format(
      "ERR too many subscriptions on this node: the different names, and {} bytes for each, take "
      "at "
      "most {} bytes{}",
      Subscriptions::bytes_of({}), bound,
      share < limit
          ? ", this node's share under the cluster's memory ceiling. Use fewer or shorter "
            "names, or give the smallest node more memory"
          : "");
}

}  // namespace

std::string ClientSubscriptions::add(Subscription kind, std::string_view name) {
  if (of(kind).contains(name)) return {};
  const size_t bytes = name.size() + subscription_overhead;
  if (const size_t bound = services_.limits().subscription_bytes_max; bytes_ + bytes > bound) {
    COTERIE_COVERAGE_MARK("a client has too many subscriptions");
    return fmt::format(
        "ERR too many subscriptions: their names, and {} bytes for each, take at most {} bytes",
        subscription_overhead, bound);
  }
  if (std::string error = no_room_error(services_, kind, name); !error.empty()) return error;
  names_[static_cast<size_t>(kind)].emplace(name);
  bytes_ += bytes;
  services_.subscriptions().add(kind, name, client_.info().id);
  services_.subscription_reports().changed(kind, name, &client_);
  return {};
}

void ClientSubscriptions::remove(Subscription kind, std::string_view name) {
  const auto found = of(kind).find(name);
  if (found == of(kind).end()) return;
  bytes_ -= name.size() + subscription_overhead;
  services_.subscriptions().remove(kind, name, client_.info().id);
  if (!COTERIE_MUTANT("unsubscribe-not-counted"))
    services_.subscription_reports().changed(kind, name, &client_);
  names_[static_cast<size_t>(kind)].erase(found);
}

void ClientSubscriptions::remove_all(Client* waiting) {
  for (const Subscription kind :
       {Subscription::channel, Subscription::pattern, Subscription::shard_channel}) {
    for (const std::string& name : std::exchange(names_[static_cast<size_t>(kind)], {})) {
      services_.subscriptions().remove(kind, name, client_.info().id);
      services_.subscription_reports().changed(kind, name, waiting);
    }
  }
  bytes_ = 0;
}

}  // namespace coterie::server
