// The clients of a node by their ids, and what they hold together.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/server/connection/clients/input_budget.h"
#include "coterie/server/connection/clients/output_budget.h"

namespace coterie::server {

class Client;

class Clients {
 public:
  explicit Clients(const ConnectionLimits& limits) : input_(limits.input), output_(limits.output) {}

  // Of n nodes the k-th gives out the ids k, k + n, k + 2n ...: no two clients of a cluster share one.
  void number_from(ClientId k, size_t nodes) {
    next_id_ = k;
    id_step_ = nodes;
  }
  // When nodes can come and go, further ids are taken from a higher range, with a place for every
  // possible node. Calling it again changes nothing.
  void number_by_node(NodeId self);
  ClientId take_id();  // REQUIRES: number_from() has been called
  // Whether a client with this id is, was or will be one of this node.
  bool gives_out(ClientId id) const;

  void add(ClientId id, Client& client) { by_id_.emplace(id, &client); }
  void remove(ClientId id) { by_id_.erase(id); }
  const std::map<ClientId, Client*>& all() const { return by_id_; }
  Client* find(ClientId id) const;  // nullptr: none

  // What waits in memory for the clients (Client::memory_bytes).
  uint64_t memory_bytes() const { return output_.held_bytes(); }
  OutputBudget& output() { return output_; }
  InputBudget& input() { return input_; }
  const InputBudget& input() const { return input_; }

  ClientId reads_stored_values = 0;  // for an RDB file. 0: none does

 private:
  ClientId next_id_ = 0;
  ClientId id_step_ = 1;
  std::pair<ClientId, ClientId> earlier_ids_{0, 0};  // next id and step before number_by_node()
  std::map<ClientId, Client*> by_id_;
  InputBudget input_;
  OutputBudget output_;
};

// True when `remote` ("127.0.0.1:50412", "[::1]:50412", "/run/coterie.sock:0") is this machine.
bool is_loopback(std::string_view remote);

}  // namespace coterie::server
