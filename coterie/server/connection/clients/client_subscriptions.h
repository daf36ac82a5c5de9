// The channels, patterns and shard channels that one client subscribes to. Each change is entered in
// the node's Subscriptions and reported to the cluster (subscription_reports.h), and the client's
// output is withheld until it is counted. REQUIRES of every change: no command of the client is
// under way.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>

#include "coterie/server/connection/clients/subscriptions.h"

namespace coterie::server {

class Client;
class Services;

class ClientSubscriptions {
 public:
  using Names = std::set<std::string, std::less<>>;

  ClientSubscriptions(Services& services, Client& client) : services_(services), client_(client) {}

  // Returns the error if a limit leaves no room for the name; otherwise an empty string.
  std::string add(Subscription kind, std::string_view name);
  void remove(Subscription kind, std::string_view name);
  void clear() { remove_all(&client_); }
  void abandon() { remove_all(nullptr); }  // the client is gone, and waits for no confirmation

  const Names& of(Subscription kind) const { return names_[static_cast<size_t>(kind)]; }
  bool any() const { return bytes_ > 0; }
  size_t bytes() const { return bytes_; }  // the names, and subscription_overhead for each

 private:
  void remove_all(Client* waiting);

  Services& services_;
  Client& client_;
  std::array<Names, 3> names_;
  size_t bytes_ = 0;
};

}  // namespace coterie::server
