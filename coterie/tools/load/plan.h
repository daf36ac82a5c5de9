// What a run of the load generator is to do. docs/operate/bench.md explains it to users.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"
#include "coterie/tools/load/mixture.h"

namespace coterie::load {

struct Target {
  enum class Protocol { redis, etcd };

  Protocol protocol = Protocol::redis;
  client::RedisUrl url;
};

// What client::parse_redis_url takes, or etcd://HOST[:PORT]. Fault::invalid says what is wrong.
Result<Target> parse_target(std::string_view text, const client::UrlContext& context = {});

struct Plan {
  Target target;
  Mixture mixture;
  uint64_t clients = 50;
  uint64_t pipeline = 1;  // requests of a client under way
  uint64_t threads = 1;
  uint64_t rate = 0;      // requests a second of all clients together; 0: a closed loop
  uint64_t requests = 0;  // after the warm-up; 0: as many as `duration` allows
  Duration duration = seconds(10);
  Duration warm_up;
  // For a connection at the start, for what is left at the end, and for any answer in a run whose
  // end no time sets.
  Duration patience = seconds(5);

  bool is_open_loop() const { return rate > 0; }
};

// Fault::invalid names the flag of `coterie bench` that is beyond its limits.
Result<void> check_plan(const Plan& plan);

}  // namespace coterie::load
