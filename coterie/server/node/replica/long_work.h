// What a node does about long work, its own and that of its peers: an entry that takes seconds to
// apply, a long read, a snapshot that is installed. While a turn computes, the world sends the peers
// a Busy message in the node's name (server/world/busy_watch.h). Time in which this node or a peer was busy
// extends deadlines: it counts neither against the leader nor against the requests of clients
// (docs/decisions/0035-busy-signs.md).
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

inline constexpr Duration usual_election_timeout = raft::Options().election_timeout_min;

// Sets the shortest election timeout; the longest one and the heartbeats keep their proportions.
void set_election_timeout(raft::Options& options, Duration timeout);
// A time that suits the usual election timeout, lengthened in proportion if this one is longer.
Duration in_proportion(Duration usual, Duration election_timeout);

class LongWork {
 public:
  // `limit`: a turn that takes longer counts as stuck. `io` and `raft` outlive it.
  LongWork(GroupIo& io, const raft::Raft& raft, const raft::Options& options, Duration limit);

  void on_hello(const Hello& hello) { signs_are_stale_ |= peers_.insert(hello.node).second; }
  void forget(NodeId peer) {
    signs_are_stale_ |= peers_.erase(peer) > 0;
    busy_at_.erase(peer);
  }
  // Keeps the world's signs up to date. In each turn, when the machine has been flushed.
  void prepare_signs();

  // How long this node has been busy since the last call.
  Duration take_own_work();
  bool has_own_work() const { return io_.long_work() != own_work_; }
  // That peer has said that it is busy; this node itself, when it holds writes back. Returns the
  // time by which to extend deadlines now. No moment is counted twice, however many nodes were busy in it.
  Duration on_busy(NodeId node, Instant now);
  // For a leader that holds writes back: tells the peers, once in a heartbeat interval. Returns
  // whether it has.
  bool tell_peers(Instant now);
  // Whether that node may have had no chance to keep its session alive.
  bool was_busy_lately(NodeId node, Instant now) const;

 private:
  void renew_signs(Term term, bool leads);

  GroupIo& io_;
  const raft::Raft& raft_;
  const Duration heartbeat_interval_;
  const Duration election_timeout_;
  const Duration limit_;
  std::set<NodeId> peers_;  // that get the signs
  Busy said_;               // by the signs that the world has, apart from the commit index
  bool signs_are_stale_ = true;
  Duration own_work_;  // as of the last take_own_work()
  Instant extended_until_{INT64_MIN / 2};
  Duration extended_without_leader_;
  Instant tell_at_{INT64_MIN};
  std::map<NodeId, Instant> busy_at_;
};

}  // namespace coterie::node
