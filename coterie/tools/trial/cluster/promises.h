// Checks the durability of what replicas and nodes promise, at the moment at which they promise it,
// against what the disks hold then (stored_replicas.h): no crash has to prove the loss.
//
// - Who speaks in a term has that term on its disk; who votes, or stands, that vote.
// - A leader has the votes of a majority on their disks. It removes no voter unless it hears a majority of
// the remaining ones.
// - A replica's members are those of an entry that is still in its log, or of its snapshot.
// - Who acknowledges entries has them on its disk, as the leader has them, and keeps them through
// every restart.
// - Who votes, or says that its log is repaired, has what it acknowledged and was committed,
// whatever its disk lost meanwhile; and whom it votes for has what it has of that.
// - Who says that it needs no snapshot has the entries that are in it.
// - What counts as committed is on the disks of a majority.
// - What a snapshot says of its index, term and members, is what the log says there.
// - A disk that has held a log holds one at every moment.
// - A reply is kept by every replica for as long as its session may ask for it; and when the
// session has ended, nothing of it waits any more.
// - An answer to a read comes from a state with all that was committed when it was asked.
// - What locks promise: lock_promises.h.
//
// Raft's own invariants (server/raft/invariants.h) are about the machines' memory.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/raft/invariants.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/checks/lock_promises.h"
#include "coterie/tools/trial/checks/stored_replicas.h"
#include "coterie/tools/trial/cluster/served_node.h"

namespace coterie::trial {

class Promises {
 public:
  // For the log of one group. `invariants` has observed every machine before this is asked to. All
  // that it refers to outlives it.
  Promises(sim::Simulation& simulation, const GroupName& group, StoredReplicas& stored,
           const raft::Invariants& invariants)
      : simulation_(simulation), group_(group), stored_(stored), invariants_(invariants) {}

  // A message of the group leaves that node.
  void said(NodeId from, const raft::Message& message);
  // After every event, with the machines that it may have changed.
  void observe(const std::vector<const raft::Raft*>& machines);
  // The first broken promise, in words.
  const std::optional<std::string>& broken() const { return broken_; }

  // What a client may rely on that asks something now. Only for a cluster of one group.
  struct Asked {
    Index committed;
    int64_t token = 0;  // of a lock
  };
  Asked asked(const std::vector<std::string>& words);
  // It was answered by a node whose state stood at `applied`.
  void answered(NodeId node, Index applied, const std::vector<std::string>& words,
                const Asked& asked, const resp::Value& value);

 private:
  struct Place {  // of an entry
    Index index;
    Term term;
  };
  struct Acknowledged {
    uint64_t incarnation = 0;
    Term said_in;
    Place newest;
    std::deque<Place> open;  // oldest first: whether they are committed is not known yet
    Place committed;         // the newest that was
    bool damaged = false;    // its log, and it knows
  };

  const raft::Raft* machine_at(NodeId node) const;
  void speaks_in_term(const raft::Message& message, const raft::Raft* machine);
  void vouches(const ReplicaId& replica, NodeId node);
  void votes_for(const raft::Message& message, const raft::Raft& voter);
  void acknowledges(const raft::Message& message, const raft::AppendReply& reply,
                    const raft::Raft& machine);
  void needs_no_snapshot(Index index, const raft::Raft& machine);
  void look_at_acknowledged(const raft::Raft& machine);
  void look_at_members(const raft::Raft& machine);
  void look_at_leader(const raft::Raft& machine);
  void look_at_commit(const raft::Raft& machine);
  bool on_majority(const raft::Membership& members, Place place) const;
  void look_at_snapshot(NodeId node, const raft::SnapshotPoint& point);
  void look_at_witness(const raft::Raft& machine);
  void look_at_state(const raft::Raft& machine);
  void look_at_sessions(NodeId node, const state::State& state);

  template <class... Args>
  void broken(fmt::format_string<Args...> text, Args&&... args) {
    if (!broken_) broken_ = fmt::format(text, std::forward<Args>(args)...);
  }

  sim::Simulation& simulation_;
  const GroupName group_;
  StoredReplicas& stored_;
  const raft::Invariants& invariants_;
  LockPromises locks_;
  raft::Invariants votes_;
  std::map<ReplicaId, Acknowledged> acknowledged_;
  Index committed_;
  Place led_;                         // the newest term with a leader, and the index of its members
  std::map<Index, Term> counted_in_;  // the term whose leader did, each from that index on
  std::map<Index, raft::Membership> members_;           // as committed, each from that index on
  std::map<ReplicaId, Index> snapshots_;                // looked at last
  std::map<NodeId, Index> applied_;                     // where its state was looked at last
  std::map<SessionId, std::vector<uint64_t>> awaited_;  // the requests whose replies are
  std::optional<std::string> broken_;
};

}  // namespace coterie::trial
