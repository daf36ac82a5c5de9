// Which nodes have the committed log up to an index, for WAIT and WAITAOF. Raft knows only that a
// majority has written it, and under a weaker --fsync nothing of syncs. So a node on which a client
// waits tells the others which index it wants written or synced, and they report their progress
// until they are there. A sync that is wanted is made at once, whatever --fsync says.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"

namespace coterie::node {

struct ReplicaCount {
  bool synced_here = false;
  int64_t others = 0;

  bool satisfies(const ReplicasWanted& wanted) const {
    return (synced_here || !wanted.synced_here) && others >= wanted.others;
  }
  Reply reply(bool synced) const;  // of WAITAOF, or else of WAIT
};

class PeerProgress {
 public:
  // `io` and `log` outlive it.
  PeerProgress(GroupIo& io, store::Log& log) : io_(io), log_(log) {}

  struct Committed {
    Index index;
    size_t majority = 1;  // so many nodes have written it, or it would not be committed
  };
  ReplicaCount count(const Committed& entry, bool synced) const {
    return {own_.synced >= entry.index, others_with(entry, synced)};
  }
  // Counts, and asks for what is missing. Frames get lost and nodes start again, so a caller that waits
  // repeats it.
  ReplicaCount poll(const Committed& entry, const ReplicasWanted& wanted);
  uint64_t changes() const {
    return changes_;
  }  // rises when a count that was polled may have risen
  // Whether a client of any node has begun to wait since the last call.
  bool take_asked() { return std::exchange(asked_, false); }

  void on_hello(const Hello& hello);
  void on_wanted(NodeId from, const ProgressWanted& wanted);
  void on_progress(NodeId from, const LogProgress& progress);
  void on_peer_down(NodeId peer) { peers_.erase(peer); }

  // `written`: this node's log has all committed entries up to it.
  void end_turn(Index written);

 private:
  struct Peer {
    LogProgress has;
    std::optional<LogProgress> wants;  // of this node
    std::optional<LogProgress> told;   // since it last asked
  };
  struct Sync {
    Index index;
    uint64_t write_number = 0;
  };

  int64_t others_with(const Committed& entry, bool synced) const;
  void ask_peers();
  void follow_syncs();
  void report();

  GroupIo& io_;
  store::Log& log_;
  LogProgress own_;
  Index sync_wanted_;
  std::optional<Sync> sync_;      // under way
  std::map<NodeId, Peer> peers_;  // those that run and know these messages
  LogProgress wanted_;            // of the peers
  bool asks_peers_ = false;       // in this turn
  bool asked_ = false;
  uint64_t changes_ = 0;
};

}  // namespace coterie::node
