// Keeps a node's ProtectionRecord up to date, and decides what its peers must prove
// (docs/decisions/0127-safeguards.md).
//
// The secret is demanded once all members have proved it, or one that has demands it. So a cluster can
// be upgraded, and be given a password, node by node. It is not demanded while a member has no password.
// The keys of earlier passwords are forgotten when all members have the same newest one.
#pragma once

#include <memory>

#include "coterie/server/net/net_world.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/serve/security/protection_record.h"

namespace coterie::server {

class ProtectionKeeper {
 public:
  // `options` outlive it. `found`: as check_protection() has returned it.
  ProtectionKeeper(const ServeOptions& options, ProtectionRecord found);

  const std::shared_ptr<world::PeerSecret>& secret() const { return secret_; }  // for the links
  node::NodeSafeguards safeguards() const;

  // After each turn, and cheap then. `allows_all_clients`: CONFIG SET may have ended the allow-list.
  void tend(world::NetWorld& world, node::ControlGroup& control, Instant now,
            bool allows_all_clients);

 private:
  bool has_password() const { return !options_.password.empty(); }
  void follow_members(const node::ControlGroup& control);
  void save(world::NetWorld& world, const node::ControlGroup& control);

  const ServeOptions& options_;
  ProtectionRecord saved_;
  const std::shared_ptr<world::PeerSecret> secret_ = std::make_shared<world::PeerSecret>();
  bool demands_secret_;
  uint32_t ended_ = 0;           // safeguards that CONFIG SET has taken away
  store::KeyId master_key_ = 0;  // this and the next as of the last turn
  bool was_enrolled_ = false;
  bool has_complained_ = false;
  Instant tend_at_{INT64_MIN};
};

}  // namespace coterie::server
