// A member of the view service of primary-backup replication (node.h). Its leader replaces a silent
// primary by a backup, drops silent backups, and adds those that the primary proposes. Views go
// through a Raft log, where the first one of each epoch counts.
#pragma once

#include <map>
#include <optional>

#include "coterie/course/algorithms/primary_backup/io.h"

namespace coterie::primary_backup {

class ViewService {
 public:
  ViewService(NodeId self, Options options, const Disk& disk, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return member_.next_deadline(); }

  const View& view() const { return view_; }
  bool leads() const { return member_.serves(); }

 private:
  struct Heard {
    Instant at;
    Ping ping = {};
  };

  std::optional<View> next_view(Instant now) const;  // none: this one stays
  void apply_log(Effects& out);

  Options options_;
  raft::GroupMember member_;
  raft::GroupMember::Effects log_effects_;  // empty between steps
  View view_;
  std::map<NodeId, Heard> heard_;  // every member keeps this, so that a new leader can act at once
  uint64_t proposed_epoch_ = 0;    // since it leads
};

}  // namespace coterie::primary_backup
