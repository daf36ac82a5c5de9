// See claims.h.
#include "coterie/server/node/group/claims.h"

#include <utility>

#include <fmt/format.h>

namespace coterie::node {

bool Claims::hear(NodeId from, const Roster& roster) {
  if (!roster.cluster || roster.find(self_) == nullptr || roster.find(from) == nullptr)
    return false;
  const bool is_first = std::exchange(cluster_, roster.cluster) != roster.cluster;
  if (is_first) claimants_.clear();
  claimants_.insert(from);
  size_t voters = 0, claiming = 0;
  for (const Seat& seat : roster.seats) {
    if (seat.read_replica) continue;
    ++voters;
    claiming += claimants_.count(seat.node);
  }
  // Without a roster, only --cluster can tell the node where its peers are.
  have_majority_ = roster.version != 0 && claiming * 2 > voters;
  return is_first;
}

std::string Claims::reason() const {
  return fmt::format(
      "another cluster ({}) expects its node {} at this address. If this is that node, start the "
      "other members, or start it with an empty --data and --join. If that cluster is obsolete, "
      "stop its node {}, and restart this one",
      cluster_.text(), self_, fmt::join(claimants_, " and "));
}

}  // namespace coterie::node
