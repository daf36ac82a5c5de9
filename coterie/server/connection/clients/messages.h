// Delivers a published message to the subscribers on this node.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/connection/clients/subscriptions.h"

namespace coterie::server {

class Services;

enum class Audience {
  all,               // the subscribers of the channel, and of the patterns that match it
  without_wildcard,  // the same, but not of patterns that begin with *
  shard,             // the subscribers of the shard channel
};

// Clients that are younger than `youngest` get nothing.
void deliver_message(Services& services, std::string_view channel, std::string_view message,
                     Audience audience, ClientId youngest = UINT64_MAX);

}  // namespace coterie::server
