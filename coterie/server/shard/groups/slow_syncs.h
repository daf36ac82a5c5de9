// How long a sync takes on the slowest disk of a sharded cluster. A request across groups waits for
// several commits on other nodes' disks, so its time limits must follow them
// (docs/decisions/0067-slow-and-full-disks.md).
//
// A node whose syncs are slow tells all others once a second. While all disks are fast, nothing is sent
// and no time limit changes.
#pragma once

#include <map>
#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/time.h"

namespace coterie::shard {

class SlowSyncs {
 public:
  // A slower disk counts as taking `sync_time_max`, so that a hung disk cannot delay an error for ever.
  explicit SlowSyncs(Duration sync_time_max) : sync_time_max_(sync_time_max) {}

  // Call this several times a second, with the time of this node's recent syncs. Returns a message for all
  // nodes, including this one, if one is due.
  std::optional<Payload> observe(Duration own_sync, Instant now);
  void on_message(NodeId from, const Payload& message, Instant now);

  Duration slowest() const { return slowest_; }  // 0: no disk is slow

 private:
  struct Report {
    Duration sync;
    Instant heard_at;
  };

  const Duration sync_time_max_;
  std::map<NodeId, Report> reports_;
  Instant report_at_{INT64_MIN};
  Duration slowest_;
};

}  // namespace coterie::shard
