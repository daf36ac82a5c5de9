// What connects the nodes of a cluster with each other, and can fail to. Clients always reach every
// node. Nodes are numbered from 1. Only the thread that made a network may use and destroy it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/redis_url.h"
#include "coterie/os/process.h"
#include "coterie/tools/torture/fault_schedule.h"

namespace coterie::torture {

class Network {
 public:
  virtual ~Network() = default;

  virtual client::RedisUrl url(uint64_t node) const = 0;
  // The HOST:PORT that `from` dials to reach `to`. If they are the same node, where it listens.
  virtual std::string peer_address(uint64_t from, uint64_t to) const = 0;
  // Starts the node's `coterie serve`, with any further flags that this network needs.
  virtual Result<os::ProcessId> spawn(uint64_t node, os::SpawnOptions options) = 0;

  // From the return on, exactly these faults of links are in force.
  virtual Result<void> set_faults(const std::vector<ScheduledFault>& faults) = 0;
  // Called several times a second, for faults that strike repeatedly.
  virtual void repeat_faults() {}
  // Since the start. None: this network does not see packets.
  virtual Result<std::optional<uint64_t>> dropped_packets() const = 0;
};

}  // namespace coterie::torture
