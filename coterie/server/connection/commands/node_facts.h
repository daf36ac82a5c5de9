// The figures that INFO and MEMORY are made from, gathered once for a command. Costs a look at each
// connection.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/services/services.h"

namespace coterie::node {
struct ShardHealth;
}

namespace coterie::server {

inline uint64_t excess(uint64_t value, uint64_t over) { return value > over ? value - over : 0; }
inline double ratio(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0.0 : static_cast<double>(part) / static_cast<double>(whole);
}
std::string human_bytes(uint64_t bytes);  // "1.50M"

struct NodeFacts {
  explicit NodeFacts(Services& of);

  // What is allocated for keys and values, as Redis finds it: all that has no other known purpose.
  uint64_t dataset_bytes() const {
    if (status.data_bytes == 0 || status.memory.allocator.empty()) return status.data_bytes;
    return excess(grown_bytes(), status.log_bytes + clients_bytes);
  }
  uint64_t overhead_bytes() const { return excess(status.memory.allocated_bytes, dataset_bytes()); }
  // What was allocated since the start.
  uint64_t grown_bytes() const {
    return excess(status.memory.allocated_bytes, process.startup_bytes);
  }

  Services& services;
  node::NodeStatus status;
  ProcessFacts process;
  std::shared_ptr<const node::ShardHealth> shards;  // nullptr: the cluster is not sharded
  uint64_t clients_bytes = 0;
  uint64_t largest_input_bytes = 0, largest_output_bytes = 0;  // of one client
  uint64_t subscribers = 0, watching_clients = 0, paused_clients = 0;
  const Client* asker = nullptr;   // of INFO
  bool asked_as_sentinel = false;  // ClientInfo::Use
};

}  // namespace coterie::server
