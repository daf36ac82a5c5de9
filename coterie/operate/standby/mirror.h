// A copy of a whole cluster in this program's memory. It is loaded from a snapshot and then applies the logs,
// as a restore would, so it costs the cluster no more than a continuous backup does.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>

#include "coterie/operate/backup/node_reader.h"
#include "coterie/operate/backup/scratch_values.h"
#include "coterie/operate/undo/change_tracker.h"
#include "coterie/server/state/state.h"

namespace coterie::standby {

// The control group and all groups that have slots. An unsharded cluster has only the former.
using Groups = std::map<GroupId, state::State>;

// Errors are those of a NodeReader. Fault::corrupt: a node has sent something that cannot be.
class Mirror {
 public:
  // `meanwhile` gets the bytes that have arrived, after each piece. Its error ends the load.
  static Result<Mirror> load(backup::NodeReader& reader,
                             const std::function<Result<void>(uint64_t)>& meanwhile);

  // Goes on to the present. Fault::not_found: the log is gone or has another history, so load a new mirror.
  // After any error, replies may be under way.
  Result<void> advance(backup::NodeReader& reader, const backup::Source& clock);
  void track_by(undo::ChangeTracker* tracker) {
    tracker_ = tracker;
  }                                                 // which outlives it, or is null
  void forget_connection() { is_linked_ = false; }  // the next advance() has another reader

  // Both REQUIRE: the last advance() has succeeded. The groups are one moment of the cluster, and have all
  // writes that were acknowledged before that time.
  const Groups& groups() const { return groups_; }
  int64_t until_ms() const { return until_ms_; }
  // The duration of a sharded cluster's last point, which is an upper bound for its locks.
  Duration point_time() const { return point_time_; }

 private:
  Result<void> follow_log(backup::NodeReader& reader, Instant now);
  Result<void> follow_groups(backup::NodeReader& reader, const backup::Source& clock);
  Result<void> follow_one_piece_each(backup::NodeReader& reader,
                                     std::span<const node::GroupPosition> goals);
  void apply(GroupId group, const Entry& entry);

  std::shared_ptr<state::StoredValues> values_ = backup::scratch_values();
  undo::ChangeTracker* tracker_ = nullptr;
  Groups groups_;
  std::map<GroupId, node::GroupPosition> ends_;
  int64_t until_ms_ = 0;
  Duration point_time_ = {};
  bool is_linked_ = true;  // the reader's node is known to have the mirror's last entry
  Instant place_kept_until_{INT64_MIN};  // by that node, for NEXT
};

}  // namespace coterie::standby
