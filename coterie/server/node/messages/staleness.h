// How old a replica's state may be for a client that has sent COTERIE READONLY
// (server/connection/clients/bounded_reads.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::node {

struct Freshness;  // node_view.h

// An index in the log of each data group. A group that is missing has 0.
using GroupIndexes = std::map<GroupId, Index>;

struct ReadBounds {
  static constexpr int64_t staleness_ms_max = 86'400'000, timeout_ms_max = 60'000;

  std::optional<Duration> staleness;  // none: any
  Index after;                        // in the control group
  GroupIndexes after_in_groups;
  // A token has named no data groups. Only their linearizable reads are sure to cover it.
  bool lacks_groups = false;
  Duration timeout = seconds(1);
};

// How old the state can be for a read that was asked then. None: that is not known.
std::optional<Duration> staleness_at(Now asked, const Freshness& freshness);

}  // namespace coterie::node
