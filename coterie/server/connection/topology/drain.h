// Moves the clients of a draining node to other nodes. They are first told what the clients of a
// stopping node are told (failovers.h), and a load balancer has time to notice. Then idle connections
// are closed, and when the grace time is over, all others. A connection is closed only after the
// replies to all commands that were started.
//
// Nobody is refused, since a node cannot know who is connecting. A connection is left alone until it
// uses data or subscribes, and its grace time begins then. One with CLIENT NO-EVICT is always left
// alone, and so are all while there is no other node to go to.
#pragma once

#include <map>
#include <optional>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/topology/failovers.h"

namespace coterie::server {

class Drain {
 public:
  static constexpr int64_t usual_grace_seconds = 10;

  Drain(const NodeContext& context, const Clients& clients, Failovers& failovers)
      : context_(context), clients_(clients), failovers_(failovers) {}

  void turn();
  node::DrainProgress progress() const;

 private:
  void move_clients(Duration grace, Instant now);
  void forget_former_members();

  const NodeContext& context_;
  const Clients& clients_;
  Failovers& failovers_;
  Instant look_at_{0};
  Instant forget_at_{0};
  std::optional<Instant> began_;       // none: the node is not draining
  std::map<ClientId, Instant> since_;  // of those who should leave: when their grace time began
};

}  // namespace coterie::server
