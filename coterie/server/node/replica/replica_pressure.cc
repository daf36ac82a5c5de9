// See replica.h. What a replica does about its frozen copies while memory is short.
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node {

// All but the snapshot, without which the log would grow. Their readers can begin again.
void Replica::drop_copies() {
  if (!COTERIE_MUTANT("copy-of-view-outlives-pressure")) core_.state.drop_pinning_views();
  core_.state.drop_trial_copies();
  reads_.refuse_long_scripts("OOM this node is short of memory, and has stopped the script");
  if (state::Activity* activity = core_.state.data().activity;
      activity != nullptr && !COTERIE_MUTANT("copy-of-search-outlives-pressure"))
    activity->search_copies.reset();
  state_checks_.drop_pending();
  backup_readers_.drop_copies();
}

void Replica::give_up_copies() {
  state_checks_.drop_pending();
  backup_readers_.drop_copies();
  snapshotter_.give_up_copy();
}

bool Replica::may_apply_entry() const {
  return !core_.state.keys_dropped() && core_.apply_pace.allows_entry();
}

// While entries wait, a leader proposes no more writes. As during long work, no time limit runs.
void Replica::pass_on_wait(Now now) {
  core_.entries_wait = !to_apply_.empty() && (!core_.apply_pace.allows_entry() ||
                                              core_.tiering->rewrites().expects_room());
  if (!core_.entries_wait) return;
  COTERIE_COVERAGE_MARK("replica: entries wait for a frozen copy");
  excuse_held_writes(now);
}

}  // namespace coterie::node
