// Bounds what the kernel holds for the sockets of clients, which cgroup v2 charges to the node. Each
// socket takes only its share of unsent bytes. The rest waits in the process, where the limits of clients
// see it, and where all subscribers share one copy of a message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "coterie/server/serve/clients/client_connection.h"

namespace coterie::server {

class SocketBudget {
 public:
  using Clients = std::map<uint64_t, std::unique_ptr<ClientConnection>>;

  // For all sockets together. 0, as at first: there is no bound.
  void set_bytes(uint64_t bytes, const Clients& clients);
  void add(const ClientConnection& client, const Clients& clients);  // which have it already
  // Before a client is cut off. The kernel would go on holding its output for minutes.
  void discard_output(const ClientConnection& client) const;

  // For when the shares were not enough. Stops the growth of large receive buffers, and returns the
  // clients with the largest buffers, without which the rest is within the bound.
  std::vector<ClientConnection*> tighten(const Clients& clients) const;

 private:
  void share_among(const Clients& clients);

  uint64_t bytes_ = 0;
  int share_bytes_ = 0;  // 0: the system's default
};

}  // namespace coterie::server
