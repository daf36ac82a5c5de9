// Reads the snapshot of a backup, one group at a time. That of an unsharded cluster has only the control
// group. Any bytes will do: errors are Fault::corrupt, or those of PartReader and state::SnapshotLoader.
#pragma once

#include <functional>
#include <optional>

#include "coterie/operate/backup/log_walk.h"
#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::backup {

// Gets the states of the groups, beginning with the control group.
class GroupTaker {
 public:
  virtual ~GroupTaker() = default;
  virtual Result<void> begin(const PartHeader& /*snapshot*/) { return {}; }  // with its master_key
  virtual bool wants(GroupId /*group*/) const { return true; }  // the others are not loaded
  virtual Result<void> take(GroupId group, state::State state) = 0;
};

// The data frames of a sharded cluster's snapshot (server/node/messages/backup_groups.h).
class GroupSnapshots {
 public:
  explicit GroupSnapshots(GroupTaker& taker) : taker_(taker) {}

  Result<void> feed(std::string_view data);
  Result<void> finish() const;

 private:
  Result<void> end_group(const node::GroupPiece& last);

  GroupTaker& taker_;
  node::GroupList list_;
  size_t ended_ = 0;  // groups
  std::optional<state::SnapshotLoader> loader_;
};

// The data of any snapshot, piece by piece.
class SnapshotData {
 public:
  explicit SnapshotData(GroupTaker& taker, KeyFilter* filter = nullptr)
      : taker_(taker), filter_(filter) {}
  Result<void> feed(std::string_view data);
  // `position` and `digest`: what the node has said of the snapshot.
  Result<void> finish(const LogPosition& position, uint64_t digest);

 private:
  GroupTaker& taker_;
  KeyFilter* filter_;
  std::optional<state::SnapshotLoader> loader_;  // at most one of the two
  std::optional<GroupSnapshots> groups_;
};

// Each state has been compared with the digest that its node has recorded, unless the filter has omitted keys.
Result<void> read_snapshot(object_store::ObjectReader& in, const Reading& reading,
                           uint64_t total_bytes, GroupTaker& taker);
// Reads only its beginning.
Result<bool> is_snapshot_of_groups(object_store::ObjectStore& store, const std::string& chain,
                                   const store::Keyring* keys);

}  // namespace coterie::backup
