// Who is served? A shop checks logins at a centre or by signed tokens, and a server limits the rate
// of requests for all clients together or for each.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::untrusted {

struct Logins {
  bool tokens = false;  // else the shop asks the centre at each request
  Duration lifetime;    // of a token; the user renews it when half of that is over
  bool checks_expiry = true;
  bool remembers_yes = false;  // the shop asks the centre only once
};

enum class Incident : uint8_t { centre_dies, user_revoked };

// After an incident at a random moment the user makes one request in each tenth of a lifetime.
// Which of them are served?
inline constexpr size_t requests_per_lifetime = 10;
using Served = std::array<bool, 12>;
Served observe_logins(const Logins& logins, Incident incident, uint64_t seed);

// Requests a second.
inline constexpr int64_t server_rate = 100, client_limit = 30, usual_rate = 10;

struct Flood {
  double rate = 0;
  bool limit_for_each = false;
  bool names_proven = true;  // else the flooding client calls itself something new each time
};
// How many `requests` of a usual client are served beside the flood. Both come at random.
lab::Share observe_flood(const Flood& flood, uint64_t requests, uint64_t seed);

}  // namespace coterie::labs::untrusted
