// A distant follower applies an entry a round trip before the leader's replies arrive
// (docs/decisions/0110-early-commits.md). This class collects the replies of such an entry for the node's link. The leader's
// stream still has everything, so the link takes each reply from whichever comes first.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

class OwnReplyCollector {
 public:
  void follow(SessionId session, const state::State& state);  // 0: none
  void add_trace(CallTrace&& trace) { traces_.push_back(std::move(trace)); }
  // Call this after each entry, and after its traces. None: the entry has done nothing for the session.
  std::optional<OwnReplies> applied(const state::State& state, const state::ApplyEffects& effects);

 private:
  SessionId session_;
  uint64_t last_applied_ = 0;
  Index index_, published_;
  std::vector<CallTrace> traces_;
};

}  // namespace coterie::shard
