// This node's share of a sharded cluster, as the cluster port shows it: the keys, counts and keyspace events of
// the groups whose primary it is. The shares of all nodes add up to the cluster.
#pragma once

#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/connection/primaries/announcers.h"
#include "coterie/server/connection/primaries/repetitions.h"

namespace coterie::server {

class NodeShare {
 public:
  // The arguments outlive it.
  NodeShare(const NodeContext& context, Primaries& primaries)
      : context_(context), primaries_(primaries) {}

  void turn();
  // Whether the client is to be told only of this share.
  bool is_shown_to(const ClientInfo& client) const {
    return client.direct && primaries_.version() != 0;
  }

  std::vector<node::NodeStatus::Database> databases() const;  // by number; up to a second old
  const node::RemovedKeys& removed_keys() const { return removed_; }
  void count(GroupId group, const node::RemovedKeys& removed);
  void reset_statistics() { removed_ = {}; }

  bool announces_events_of(GroupId group);
  Announcers& announcers() { return announcers_; }

  // As Repetitions::reply_to.
  Reply reply_to_change(state::AtClusterPort meaning, std::span<const std::string> args,
                        Reply answer);

 private:
  void claim_events();

  const NodeContext& context_;
  Primaries& primaries_;
  Announcers announcers_;
  Repetitions repetitions_;
  node::RemovedKeys removed_;
};

}  // namespace coterie::server
