// Keeps a node's ProtectionBoard up to date, and writes a warning to the log about each node, this one
// included, that is less protected than another. A warning is repeated every hour.
#pragma once

#include <vector>

#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/serve/serve.h"

namespace coterie::server {

class ProtectionWatch {
 public:
  // All outlive it.
  ProtectionWatch(world::NetWorld& world, Services& services, ProtectionBoard& board,
                  const ServeOptions& options);
  ~ProtectionWatch() { world_.cancel(timer_); }
  ProtectionWatch(const ProtectionWatch&) = delete;
  ProtectionWatch& operator=(const ProtectionWatch&) = delete;

 private:
  Protection own_protection(const node::NodeStatus& status) const;
  void look();
  void report(const ProtectionGaps& gaps, Instant now);

  world::NetWorld& world_;
  Services& services_;
  ProtectionBoard& board_;
  const ServeOptions& options_;
  world::TimerId timer_ = 0;
  std::vector<NodeId> reachable_;
  Instant ask_at_{INT64_MIN};
  ProtectionGaps seen_, reported_;  // at the last look; in the log
  Instant repeat_at_ = Instant::never();
};

}  // namespace coterie::server
