// Loads an exported file into a running Redis Cluster or Valkey cluster (docs/operate/redis-cluster.md). Each key
// goes to the primary of its slot by RESTORE, and each library to all primaries.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"

namespace coterie::exporter {

struct ClusterTarget {
  client::RedisUrl node;  // any one
  bool replace = false;   // its keys and functions are deleted first
  Duration patience = seconds(60);
  std::function<bool()> is_interrupted = [] { return false; };
  std::function<void(uint64_t keys)> progress = [](uint64_t) {};
};

// Changes nothing. Fault::io: it does not answer, or its slots are moving. Fault::refused: the login.
// Fault::invalid: it is no such cluster, lacks a slot, or has data that it is not to lose.
Result<void> check_cluster(const ClusterTarget& target);
// The same checks come first. So does one of the whole file, which may have keys only in database 0.
Result<void> load_into_cluster(const std::string& path, const ClusterTarget& target);

}  // namespace coterie::exporter
