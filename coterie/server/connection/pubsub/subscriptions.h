// The subscriptions to channels on this node. Published messages come from the log, so every node
// gets each of them and serves its own subscribers. Subscribers are kept in order, so that they are
// served in the same order everywhere.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/state/data/subscriber_counts.h"

namespace coterie::server {

using state::Subscription;

class Subscriptions {
 public:
  using Table = std::map<std::string, std::set<ClientId>, std::less<>>;

  void add(Subscription kind, std::string_view name, ClientId client);
  void remove(Subscription kind, std::string_view name, ClientId client);
  const Table& of(Subscription kind) const { return tables_[static_cast<size_t>(kind)]; }

  // nullptr: none
  const std::set<ClientId>* subscribers(std::string_view channel,
                                        Subscription kind = Subscription::channel) const;
  // Calls visit(pattern, subscribers) for the patterns that match the channel, in their order.
  template <class Visit>
  void each_matching(std::string_view channel, Visit&& visit) const {
    for (const auto& [pattern, clients] : of(Subscription::pattern)) {
      if (matches(pattern, channel)) visit(std::string_view(pattern), clients);
    }
  }

  // What the names take, each once, as the replicated counts reckon it.
  static uint64_t bytes_of(std::string_view name) {
    return name.size() + state::SessionSubscribers::overhead_bytes;
  }
  uint64_t bytes() const { return bytes_; }
  size_t channels() const { return of(Subscription::channel).size(); }
  size_t patterns() const { return of(Subscription::pattern).size(); }
  std::vector<std::string> channels_matching(std::string_view pattern, Subscription kind) const;

 private:
  static bool matches(std::string_view pattern, std::string_view text);

  std::array<Table, 3> tables_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::server
