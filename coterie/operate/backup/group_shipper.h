// Adds the logs of a sharded cluster's groups to one chain. The control group's segment comes last and
// holds the point, so a point is stored only after all that it needs.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coterie/operate/backup/chains.h"
#include "coterie/operate/backup/node_reader.h"

namespace coterie::backup {

// The entries of a log that have been received and not stored.
struct UnwrittenLog {
  LogPosition last;
  std::vector<std::pair<FrameKind, std::string>> frames = {};
  uint64_t bytes = 0;

  void add(const Piece& piece, size_t skipped_bytes = 0);  // the caller sets `last`
  // As the segment that follows `header.position`. Returns its size.
  Result<uint64_t> write_segment(object_store::ObjectStore& to, PartHeader header,
                                 const store::Keyring* keys) const;
};

// Fault::not_found: `goal` is not in the history that leads to `end`.
Result<void> check_group_history(const node::GroupPosition& end, const node::GroupPosition& goal);
// Checks that the piece's entries follow `reached`, and moves `reached` behind them. `end` names the group.
// Fault::not_found: as above. REQUIRES: no request of `reader` is under way
Result<void> check_group_piece(NodeReader& reader, const node::GroupPosition& end,
                               const Piece& piece, LogPosition& reached);

class GroupShipper {
 public:
  struct Stored {
    uint64_t segments = 0, entries = 0, bytes = 0;
  };

  // Goes on after `head`, which may be from before the cluster was sharded. `to` outlives it.
  GroupShipper(object_store::ObjectStore& to, PartHeader head,
               std::shared_ptr<const store::Keyring> keys, uint64_t segment_bytes);

  // Whether the point can be stored: each needs an entry of the control group that no other has.
  bool is_new(const node::Point& point) const;
  // Fault::not_found: the chain cannot be continued, because a group has dropped its log or has another
  // history. Other errors are those of the reader and the storage. REQUIRES: is_new(point)
  Result<void> ship_to(NodeReader& reader, const node::Point& point, int64_t until_ms);
  // While no point can be stored: takes what it can get of the data groups, before they drop it.
  void ship_ahead(NodeReader& reader);
  Stored take_stored() { return std::exchange(stored_, {}); }
  // Whether the error of ship_to() has come from the cluster, and not from the storage.
  bool failed_to_read() const { return is_reading_; }

 private:
  Result<void> ship(NodeReader& reader, const node::GroupPosition& goal, const node::Point& point);
  Result<void> write(UnwrittenLog& log, node::GroupPosition& end, const node::Point& point);

  object_store::ObjectStore* store_;
  PartHeader head_;
  std::shared_ptr<const store::Keyring> keys_;
  uint64_t segment_bytes_;
  std::map<GroupId, node::GroupPosition> ends_;  // of what is stored
  Stored stored_;
  bool is_reading_ = false;
};

}  // namespace coterie::backup
