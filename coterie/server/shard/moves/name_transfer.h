// A NameTransfer merges the tables of ONCE and FENCE of a group that this node holds into those of another
// group, in iterations (state/sharding/name_sender.h). Keys may go to that group after an iteration that began
// while they were locked.
//
// After the first iteration the transfer lets the target keep names and publish (ShardState::keeps_names). For that it
// waits a little until the target counts the subscribers of all nodes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::shard {

class NameTransfer {
 public:
  // `groups` outlives the transfer.
  NameTransfer(Groups& groups, GroupId to, size_t piece_work)
      : groups_(groups), to_(to), piece_work_(piece_work) {}
  ~NameTransfer();
  NameTransfer(const NameTransfer&) = delete;
  NameTransfer& operator=(const NameTransfer&) = delete;

  // Does nothing if the source keeps no names. REQUIRES: iteration_ended()
  void begin_iteration(const state::StateData& source);
  void turn();  // call after replies, and at next_deadline()
  Instant next_deadline() const;

  // False: the target was recovered meanwhile, and may have lost earlier iterations.
  bool has_same_target() const { return identity_ == identity_of_target(); }
  bool iteration_ended() const;  // the target has received the whole iteration
  uint64_t iteration_work() const { return sender_.iteration_work(); }
  Instant progress_at() const { return progress_at_; }
  const std::string& error() const {
    return error_;
  }  // not empty: the transfer has failed for good

 private:
  ClusterId identity_of_target() const;
  void send(state::MergeNames piece);
  std::vector<NodeId> listeners() const;

  Groups& groups_;
  const GroupId to_;
  const size_t piece_work_;
  const ClusterId identity_ = identity_of_target();
  state::NameSender sender_;
  std::map<uint64_t, CallId> calls_;
  uint64_t last_call_ = 0;
  bool has_begun_ = false;
  bool target_keeps_names_ = false;
  unsigned completions_ = 0;  // that were sent
  Instant progress_at_{INT64_MIN / 2};
  std::string error_;
};

}  // namespace coterie::shard
