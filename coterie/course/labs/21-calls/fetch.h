// A client fetches items from a server by remote procedure calls (Birrell and Nelson, 1984), on a
// sim::MessageSimulator. The server's processor works on one call at a time, and its line carries
// one reply at a time; requests are so small that they only take their way.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::remote_calls {

inline constexpr int64_t header_bytes = 66;  // of a reply: Ethernet, IPv4, TCP with timestamps

struct Costs {
  Duration round_trip;
  Duration overhead;  // of the server's processor, for each call
  Duration work;      // likewise, for each item
  double bits_per_second = 0;
  int64_t item_bytes = 100;
  double loss = 0;  // the probability, for each message
};

struct Plan {
  std::string name;
  int64_t items = 1;
  int64_t per_call = 1;    // items
  int64_t in_flight = 1;   // calls that may be unanswered
  int64_t handshakes = 0;  // round trips before each call; 0: the connection is open
};

// Since the client began.
struct Replies {
  Duration first, last;
};

// Nothing: a message was lost, and the client is left waiting for a timeout.
std::optional<Replies> fetch(const Plan& plan, const Costs& costs, uint64_t seed);

// The plans side by side, each with a client and a server of its own.
picture::Run diagram(const std::vector<Plan>& plans, const Costs& costs);

}  // namespace coterie::labs::remote_calls
