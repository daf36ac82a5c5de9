// Subscribes the clients of this node, and delivers published messages to them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/server/connection/pubsub/subscription_reports.h"
#include "coterie/server/connection/pubsub/subscriptions.h"

namespace coterie::server {

enum class Audience {
  all,               // the subscribers of the channel, and of the patterns that match it
  without_wildcard,  // the same, but not of patterns that begin with *
  ordinary_port,     // as `all`, but not the clients of the cluster port
  shard,             // the subscribers of the shard channel
};

// Whether keyspace notifications are published there.
inline bool is_event_channel(std::string_view channel) {
  return channel.starts_with("__keyevent@") || channel.starts_with("__keyspace@");
}

class PubSub {
 public:
  PubSub(const NodeContext& context, const Clients& clients, Counters& counters,
         Subscriptions& subscriptions, SubscriptionReports& subscription_reports)
      : context_(context),
        clients_(clients),
        counters_(counters),
        subscriptions_(subscriptions),
        subscription_reports_(subscription_reports) {}

  // Each change is reported to the cluster (subscription_reports.h), and the client's output is
  // withheld until it is counted. REQUIRES of every change: no command of the client is under way.
  // Returns the error if a limit leaves no room for the name; otherwise an empty string.
  std::string subscribe(Client& client, Subscription kind, std::string_view name);
  void unsubscribe(Client& client, Subscription kind, std::string_view name);
  void unsubscribe_all(Client& client) { remove_all(client, &client); }
  void abandon(Client& client) { remove_all(client, nullptr); }  // it is gone, and does not wait

  // Clients that are younger than `youngest` get nothing.
  void deliver(std::string_view channel, std::string_view message, Audience audience,
               ClientId youngest = UINT64_MAX);
  void deliver_sentinel_event(std::string_view channel, std::string_view message,
                              ClientId youngest);
  // A message waits behind the reply of a command that may have published it, but only until this is
  // called: after the replies of a turn, and in the next turn if there were none.
  void stop_awaiting_replies();

 private:
  void hand_to(Client& client, const Payload& message);
  std::string no_room_error(Subscription kind, std::string_view name) const;
  void remove_all(Client& client, Client* waiting);

  const NodeContext& context_;
  const Clients& clients_;
  Counters& counters_;
  Subscriptions& subscriptions_;
  SubscriptionReports& subscription_reports_;
  std::vector<ClientId> awaiting_replies_;
};

}  // namespace coterie::server
