// The channels, patterns and shard channels that one client subscribes to. PubSub changes them.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>

#include "coterie/server/connection/context/settings.h"
#include "coterie/server/state/data/subscriber_counts.h"

namespace coterie::server {

using state::Subscription;

class ClientSubscriptions {
 public:
  using Names = std::set<std::string, std::less<>>;

  // REQUIRES: it does not have the name
  void add(Subscription kind, std::string_view name) {
    names_[static_cast<size_t>(kind)].emplace(name);
    bytes_ += name.size() + subscription_overhead;
  }
  void remove(Subscription kind, Names::const_iterator name) {
    bytes_ -= name->size() + subscription_overhead;
    names_[static_cast<size_t>(kind)].erase(name);
  }

  const Names& of(Subscription kind) const { return names_[static_cast<size_t>(kind)]; }
  bool any() const { return bytes_ > 0; }
  size_t bytes() const { return bytes_; }  // the names, and subscription_overhead for each

 private:
  std::array<Names, 3> names_;
  size_t bytes_ = 0;
};

}  // namespace coterie::server
