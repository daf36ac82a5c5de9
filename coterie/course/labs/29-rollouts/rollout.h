// Four ways to put a new version on servers behind a balance::Pool, and to take it back. Requests
// come at equal intervals and last a second. The new version fails some of them; after so many
// failures there is an alarm, and some time later somebody starts the rollback. Until then the
// rollout goes on. Only a canary's promotion waits for the verdict.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::labs::deploy {

enum class Strategy : uint8_t { all_at_once, rolling, blue_green, canary };

struct Options {
  uint32_t servers = 10;
  uint32_t rate = 10;  // requests a second
  double bug = 0;      // the share of them that the new version fails
  uint32_t alarm = 10;
  Duration restart = seconds(10);  // from draining a server until it serves again; over a second
  Duration reaction = seconds(60);
  Duration bake = seconds(120);  // how long the canary is watched
};

struct Mistakes {
  bool no_drain = false;       // a server is stopped with its requests
  bool blue_stopped = false;   // blue-green: the old servers must be started again for a rollback
  bool fleet_average = false;  // the canary passes if under 5 % of all servers' requests failed
};

struct Rollout {
  std::vector<Instant> failures;  // in order: by the bug, for want of a server, or cut off
  Duration lasted;                // until all servers ran the new version, or the old one again
  uint32_t serving_least = 0, running_most = 0;  // servers
  bool promoted = false;                         // the canary
};

Rollout roll_out(Strategy strategy, const Options& options, const Mistakes& mistakes,
                 uint64_t seed);

}  // namespace coterie::labs::deploy
