// Finds a node of one cluster to read from. The client library keeps the list of members and decides
// which to try (operate/failover/attempts.h).
//
// Unlike a client, a finder never turns to another cluster, whatever answers at an address.
#pragma once

#include <vector>

#include "coterie/client/router.h"
#include "coterie/operate/backup/node_reader.h"

namespace coterie::backup {

using client::RouteId;

struct ReachedNode {
  RouteId route;
  NodeReader reader;
  node::BackupPiece about;  // the cluster's identity and time
};

class NodeFinder {
 public:
  // `source` outlives the finder. Without `cluster`, it is that of the first node that answers.
  explicit NodeFinder(Source& source, ClusterId cluster = {});

  // Tries each node once, beginning with those that the user has named. Errors as those of a NodeReader.
  // Fault::invalid: every address that is known leads to another cluster.
  Result<ReachedNode> connect();
  // The rest takes any route, also one whose node has left the cluster.
  Result<ReachedNode> connect_to(RouteId route);
  // A further connection, which has not been asked for its cluster.
  Result<NodeReader> open(RouteId route);
  // Asks a node that was reached which members there are. A user who may not ask learns nothing.
  void learn_members(RouteId route, NodeReader& reader);
  // The next connect() tries this node last.
  void leave(RouteId route);

  std::vector<RouteId> routes() const { return router_.routes(); }
  // REQUIRES: it is in routes()
  std::string address_of(RouteId route) const { return router_.url(route).address(); }
  ClusterId cluster() const { return cluster_; }

 private:
  bool knows(RouteId route) const;
  Result<ReachedNode> greet(RouteId route);
  bool is_stranger(const ReachedNode& node) const;
  Error stranger_error(const ReachedNode& node) const;

  Source* source_;
  client::Router router_;
  ClusterId cluster_;
};

}  // namespace coterie::backup
