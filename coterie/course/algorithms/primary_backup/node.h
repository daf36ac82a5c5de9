// Primary-backup replication: one replica takes all writes and copies them to the others. Which one
// is said by a view service, itself a Raft group, in views with rising epochs. A replica refuses
// what comes from an older epoch than it knows. So a primary that was replaced, and must wait for
// its backups, can confirm nothing more: one of them is its successor.
//
// Budhiraja et al., "The Primary-Backup Approach", 1993; views as in Lin et al., "PacificA:
// Replication in Log-Based Distributed Storage Systems", 2008.
//
//   Assumes     Nothing of delays. Messages may be lost or repeated; nodes restart with their Disk.
//   Guarantees  One primary in each epoch. With Mode::synchronous, every confirmed write is at the
//               same place in the log of every later primary. Progress needs one replica of the
//               view, and for a new view a majority of the service. A replica
//               that the service hears must be within reach of the primary too.
//   Does not    Keep confirmed writes in the other modes: a primary that is cut off confirms them
//               until it hears of its successor. Nor serve reads, unless they go through the log.
//   Costs       A synchronous write takes the round trip to the slowest backup, and one timeout
//               when a backup dies.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/course/algorithms/primary_backup/replica.h"
#include "coterie/course/algorithms/primary_backup/view_service.h"

namespace coterie::primary_backup {

// A replica or a member of the view service, so that both run in one simulator.
class Node {
 public:
  using Message = primary_backup::Message;
  using Input = primary_backup::Input;
  using Effects = primary_backup::Effects;

  // REQUIRES: `self` is either in options.replicas or in options.service; neither is empty
  Node(NodeId self, const Options& options, const Disk& disk, Now now) {
    if (std::binary_search(options.service.begin(), options.service.end(), self)) {
      service_.emplace(self, options, disk, now);
    } else {
      replica_.emplace(self, options, disk, now);
    }
  }

  void step(Input&& input, Now now, Effects& out) {
    if (replica_) return replica_->step(std::move(input), now, out);
    service_->step(std::move(input), now, out);
  }
  Instant next_deadline() const {
    return replica_ ? replica_->next_deadline() : service_->next_deadline();
  }

  const std::optional<Replica>& replica() const { return replica_; }
  const std::optional<ViewService>& service() const { return service_; }

 private:
  std::optional<Replica> replica_;
  std::optional<ViewService> service_;
};

}  // namespace coterie::primary_backup
