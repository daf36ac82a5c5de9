// The moments to which a chain of a sharded cluster can be restored. The chain's own log is that of the
// control group. A segment of it that ends at a point has that point in its header.
#pragma once

#include <vector>

#include "coterie/operate/backup/chains.h"

namespace coterie::backup {

struct StoredPoint {
  node::Point groups;
  LogPosition position;  // the control group's, with the latest log time of any group
  int64_t until_ms = 0;  // as in PartHeader

  bool is_within(const Moment& moment) const;
};

struct StoredPoints {
  std::vector<StoredPoint> all;     // by index, up to the first segment that is missing or damaged
  bool are_complete = false;        // they reach the chain's head
  std::vector<std::string> damage;  // each names a segment
};

// nullptr: the group had no slots then.
const node::GroupPosition* place_of(const node::Point& point, GroupId group);

// Reads nothing if the cluster was not sharded. Errors as those of walk_log(). REQUIRES: chain.manifest
Result<StoredPoints> read_points(object_store::ObjectStore& store, const Chain& chain,
                                 const store::Keyring* keys);

// One group's part of the chain, for walk_log(). The log of a group that the snapshot lacks begins with
// its first entry. REQUIRES: chain.manifest
Chain log_of_group(const Chain& chain, GroupId group);

}  // namespace coterie::backup
