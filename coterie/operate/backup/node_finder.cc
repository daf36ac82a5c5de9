// See node_finder.h.
#include "coterie/operate/backup/node_finder.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "coterie/operate/failover/attempts.h"

namespace coterie::backup {

NodeFinder::NodeFinder(Source& source, ClusterId cluster)
    : source_(&source), router_({.urls = source.urls()}, source.now()), cluster_(cluster) {}

Result<ReachedNode> NodeFinder::connect() {
  std::optional<ReachedNode> reached;
  std::vector<Error> strangers;
  const auto attempt = [&](RouteId route) -> Result<void> {
    COTERIE_TRY(node, greet(route));
    if (is_stranger(node)) return std::unexpected(strangers.emplace_back(stranger_error(node)));
    reached = std::move(node);
    return {};
  };
  const Result<void> done = failover::try_nodes(
      router_, {.kind = client::CallKind::ask, .retry_until = source_->now()},
      {std::bind_front(&Source::now, source_), std::bind_front(&Source::wait, source_)}, attempt);
  if (reached) return *std::move(reached);
  Error error = done.error();
  if (strangers.size() == routes().size()) error.fault = Fault::invalid;
  if (!strangers.empty() && error.message != strangers.front().message)
    error.message += "; " + strangers.front().message;
  return std::unexpected(std::move(error));
}

Result<ReachedNode> NodeFinder::connect_to(RouteId route) {
  Result<ReachedNode> node = greet(route);
  if (node && is_stranger(*node)) return std::unexpected(stranger_error(*node));
  return node;
}

Result<NodeReader> NodeFinder::open(RouteId route) {
  if (!knows(route)) return fail(Fault::timed_out, "the node has left the cluster, or has moved");
  return NodeReader::connect(*source_, router_.url(route));
}

// The status comes first, because a node that hangs is given less time for it.
Result<ReachedNode> NodeFinder::greet(RouteId route) {
  COTERIE_TRY(reader, open(route));
  const Result<client::NodeView> view = reader.status();
  if (!view && reader.failed()) return std::unexpected(view.error());
  // A witness refuses the next request, but knows the nodes that will not.
  if (view && view->role == "witness" && (!cluster_ || view->cluster == cluster_.text()))
    router_.learn(route, *view, source_->now());
  COTERIE_TRY(piece, reader.log(Index(0)));
  if (!cluster_) cluster_ = piece.about.cluster;
  if (view && piece.about.cluster == cluster_) router_.learn(route, *view, source_->now());
  return ReachedNode{route, std::move(reader), std::move(piece.about)};
}

void NodeFinder::learn_members(RouteId route, NodeReader& reader) {
  if (!knows(route)) return;
  if (const auto view = reader.status()) router_.learn(route, *view, source_->now());
}

// Nothing probes the other nodes, so what they did before this connection no longer counts.
void NodeFinder::leave(RouteId route) {
  using enum client::Router::Health;
  for (const RouteId one : routes())
    router_.probed(one, one == route ? silent : ready, source_->now());
}

bool NodeFinder::knows(RouteId route) const { return std::ranges::count(routes(), route) > 0; }

bool NodeFinder::is_stranger(const ReachedNode& node) const {
  return node.about.cluster != cluster_;
}

Error NodeFinder::stranger_error(const ReachedNode& node) const {
  return {Fault::timed_out,
          fmt::format("{} is a node of cluster {}, and this backup is of cluster {}. To back up "
                      "the other cluster, start the backup again",
                      node.reader.address(), node.about.cluster.text(), cluster_.text())};
}

}  // namespace coterie::backup
