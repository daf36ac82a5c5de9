// Checks that the states of some groups are one sharded cluster, and makes them the state of a cluster
// with one group: the control group's state, with the keys of all groups. The state of an unsharded cluster
// passes unchanged.
#pragma once

#include <map>
#include <optional>

#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/snapshot_reader.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::backup {

// Whether the backup lacks a data group, and so any entries of feeds that were waiting there.
bool lacks_an_outbox(const state::ShardMap& map, const PartHeader& snapshot);
// For streams that may lack changes which were still on their way from other groups.
void overtake_feed_readers(state::StateData& state);

// Errors are Fault::corrupt, or those of Reading::each_group.
class MergedGroups final : public GroupTaker {
 public:
  // Without Reading::needs_keys the keys of each data group are only checked and counted, so that one
  // group is in memory at a time.
  explicit MergedGroups(const Reading& reading)
      : keeps_keys_(reading.needs_keys), next_(reading.each_group) {}

  Result<void> begin(const PartHeader& snapshot) override;
  bool wants(GroupId group) const override { return next_ == nullptr || next_->wants(group); }
  Result<void> take(GroupId group, state::State state) override;
  Result<Replayed> finish();  // once

 private:
  Result<void> check(GroupId group, const state::StateData& data);
  void merge(const state::StateData& data);
  void take_outboxes(const state::StateData& data);
  void complete_feeds(state::StateData& all);

  const bool keeps_keys_;
  GroupTaker* const next_;
  PartHeader snapshot_;
  std::optional<state::State> merged_;
  state::SlotSet slots_;
  std::map<state::FeedName, state::AppendStep> uncollected_;
  uint64_t keys_ = 0, groups_ = 0;
};

}  // namespace coterie::backup
