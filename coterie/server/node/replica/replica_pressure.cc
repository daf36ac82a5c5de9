// See replica.h. What a replica does about its frozen copies and its replies while memory is short.
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/changes/sync_marks.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"

namespace coterie::node {

// The parts that keep several copies each. Their readers can begin again.
std::vector<FrozenCopies::Handle> Replica::register_copies() {
  using enum FrozenCopies::Use;
  const auto stop_scripts = [this] {
    reads_.refuse_long_scripts("OOM this node is short of memory, and has stopped the script");
  };
  const auto drop_marks = [this] {
    const state::Observer* observer = core_.state.observer();
    if (observer != nullptr && observer->sync_marks != nullptr) observer->sync_marks->clear();
  };
  const auto drop_searches = [this] {
    if (state::Activity* activity = core_.state.data().activity) activity->search_copies.reset();
  };
  FrozenCopies& all = core_.frozen;
  return {all.add(view, [this] { core_.state.drop_pinning_views(); }),
          all.add(speculation, [this] { core_.state.drop_speculation_copies(); }),
          all.add(script, stop_scripts),
          all.add(search, drop_searches),
          all.add(follower, drop_marks),
          all.add(digest, [this] { state_checks_.drop_pending(); })};
}

bool Replica::may_apply_entry() const { return !core_.state.keys_dropped() && !waits_for_memory(); }

// The control group never waits for others, because they all depend on it.
bool Replica::waits_for_memory() const {
  const ReplyPace* replies = core_.options.reply_pace;
  return !core_.frozen.pace().allows_entry() ||
         (replies != nullptr && core_.options.remote_sessions != nullptr &&
          !replies->allows_entry(core_.options.raft.group, core_.io.now().monotonic));
}

void Replica::note_kept_replies() {
  const state::StateData& data = core_.state.data();
  if (core_.options.reply_pace == nullptr || core_.options.remote_sessions == nullptr) return;
  uint64_t bytes = 0;
  for (const auto& [id, session] : data.sessions.all())
    bytes += session.kept_bytes - session.late_bytes;
  core_.options.reply_pace->note_kept(core_.options.raft.group, bytes, state::working_bytes(data),
                                      core_.replicas_of_node, core_.io.now().monotonic);
}

// While entries wait, a leader proposes no more writes. As during long work, no time limit runs.
void Replica::pass_on_wait(Now now) {
  core_.entries_wait =
      !to_apply_.empty() && (waits_for_memory() || core_.tiering->rewrites().expects_room());
  if (!core_.entries_wait) return;
  COTERIE_COVERAGE_MARK("replica: entries wait for a frozen copy");
  extend_for_held_writes(now);
}

}  // namespace coterie::node
