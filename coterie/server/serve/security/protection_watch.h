// Keeps a node's ProtectionBoard up to date, and writes a warning to the log about each node, this one
// included, that is less protected than another. That happens only while the members gain or drop a
// safeguard one by one. A warning is repeated every hour.
#pragma once

#include <vector>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/node/group/group.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

class ProtectionWatch {
 public:
  // All outlive it.
  ProtectionWatch(world::NetWorld& world, const NodeContext& context, const node::Group& control,
                  const Logins& logins, ProtectionBoard& board, const ServeOptions& options);
  ~ProtectionWatch() { world_.cancel(timer_); }
  ProtectionWatch(const ProtectionWatch&) = delete;
  ProtectionWatch& operator=(const ProtectionWatch&) = delete;

 private:
  Protection own_protection() const;
  void look();
  void report(const ProtectionGaps& gaps, Instant now);

  world::NetWorld& world_;
  const NodeContext& context_;
  const node::Group& control_;
  const Logins& logins_;
  ProtectionBoard& board_;
  const ServeOptions& options_;
  world::TimerId timer_ = 0;
  std::vector<NodeId> reachable_;
  Instant ask_at_{INT64_MIN};
  ProtectionGaps seen_, reported_;  // at the last look; in the log
  Instant repeat_at_ = Instant::never();
};

}  // namespace coterie::server
