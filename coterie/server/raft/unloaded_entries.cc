// Entries that are part of the log, but only on the disk. The machine knows their terms and the
// memberships among them, which is all that elections, probes and commits need. It never waits for
// them: its owner reads them back, and hands them in when a follower can take them.
#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

void Raft::unload_before(Index keep_from) {
  COTERIE_ASSERT(keep_from <= durable_index_.next() && keep_from <= log_.last());
  log_.unload_before(keep_from);
}

bool Raft::needs_unloaded(const Progress& peer) const {
  return peer.next > log_.stored_base() && peer.next <= log_.base() && leads() &&
         peer.recently_active && !peer.probing && !peer.snapshotting && !awaits_its_removal(peer);
}

void Raft::send_unloaded(NodeId to, std::span<const Entry> entries, Now now, Effects& out) {
  const auto at = progress_.find(to);
  if (at == progress_.end() || entries.empty()) return;
  Progress& peer = at->second;
  Turn turn{now, out};
  while (needs_unloaded(peer) && peer.next >= entries.front().index &&
         peer.next <= entries.back().index && may_send_entries(peer, now.monotonic)) {
    send_append(peer, true, turn, entries.subspan(peer.next.value - entries.front().index.value));
  }
}

// A follower may hold far more than its leader knows. If it does not, its refusal says where its
// log ends, which costs less than sending it the disk's log again.
void Raft::probe_anew(Progress& peer, Index next) {
  start_probing(peer, log_.stored_base() < log_.base() ? std::max(next, log_.first()) : next);
}

}  // namespace coterie::raft
