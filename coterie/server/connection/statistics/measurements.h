// All that a node counts and times about its clients.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/connection/statistics/response_times.h"
#include "coterie/server/connection/statistics/statistics.h"

namespace coterie::server {

// For INFO: since the start or since CONFIG RESETSTAT.
struct Counters {
  uint64_t connections_accepted = 0;
  uint64_t connections_rejected = 0;
  uint64_t commands = 0;
  uint64_t error_replies = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;         // of connections that are gone; the others count their own
  uint64_t output_limit_closed = 0;  // for what they left unread, or had waiting
  uint64_t clients_evicted = 0;      // of them for the limit of all clients together
  uint64_t input_limit_closed = 0;   // for what they have sent, and was not executed
  uint64_t passwords_refused = 0;
  uint64_t commands_denied = 0, keys_denied = 0, channels_denied = 0;
  uint64_t protocol_errors = 0;
  uint64_t refused_by_allow_list = 0;  // connections to any port, and logins
  uint64_t refused_by_connection_limit = 0;
  uint64_t rate_limit_waits = 0;  // times that a request had to wait
  uint64_t login_waits = 0;       // the same for logins, after failed ones
  uint64_t messages_delivered = 0;
  uint64_t turns_overloaded = 0;  // times that pending_bytes_max was reached
};

struct Measurements {
  explicit Measurements(const HostProcess& process) : response_times(process) {}

  // `error`: its code first.
  void count_error(std::string_view error) {
    ++counters.error_replies;
    commands.count_error(error);
  }

  Counters counters;
  CommandStatistics commands;
  ResponseTimes response_times;
};

}  // namespace coterie::server
