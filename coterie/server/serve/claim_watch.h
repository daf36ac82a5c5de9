// The process's part in claims (node/group/claims.h): it sees to it that a lone node can hear one, and
// sets the data of a node aside that yields to one.
#pragma once

#include <string>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/node/group/group.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

// For NodeOptions::claim_patience. It is zero where the node can tell at once that nobody dials it.
Duration claim_patience_of(const ServeOptions& options);

// A lone node opens its default peer port only for a reason. This opens it when a member on this
// machine dials it (net/peers/awaited.h).
class ClaimWatch {
 public:
  // All outlive it.
  ClaimWatch(world::NetWorld& world, const node::Group& control, const Logins& logins,
             const ServeOptions& options);
  ~ClaimWatch() { world_.cancel(timer_); }
  ClaimWatch(const ClaimWatch&) = delete;
  ClaimWatch& operator=(const ClaimWatch&) = delete;

 private:
  void look();

  world::NetWorld& world_;
  const node::Group& control_;
  const Logins& logins_;
  const ServeOptions& options_;
  world::TimerId timer_ = 0;
};

// Moves a node's files into a new folder within `data`, which may be the root of a volume, and returns
// that folder. REQUIRES: no node runs there
Result<std::string> set_files_aside(const std::string& data);

}  // namespace coterie::server
