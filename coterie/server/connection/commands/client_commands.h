// What the files of CLIENT (client.cc, tracking.cc) and of HELLO (connection.cc) share.
#pragma once

#include <string>
#include <string_view>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/pubsub/tracking.h"

namespace coterie::server {

// The error for a name that a client may not have; empty: it may. `what` begins the sentence.
std::string client_name_error(const NodeContext& context, std::string_view name,
                              std::string_view what = "Client names");

// Its line of CLIENT LIST, without the line break.
std::string describe_client(const Services& services, const Client& client);

// Subcommands of CLIENT, in tracking.cc.
Outcome run_client_tracking(LocalCall& call);
Outcome run_client_caching(LocalCall& call);
Outcome run_client_getredir(LocalCall& call);
Outcome run_client_trackinginfo(LocalCall& call);
// For CLIENT LIST: of the flags t, R and B; the client that is told, 0 for itself, -1 for none.
std::string tracking_flags(const Tracking::Tracker* client);
int64_t redirection(const Tracking::Tracker* client);

}  // namespace coterie::server
