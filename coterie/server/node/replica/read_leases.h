// Read leases let a replica answer linearizable reads without a round trip (Gray & Cheriton, "Leases",
// 1989; for followers, Moraru et al., "Paxos Quorum Leases", 2014). docs/develop/read-leases.md states what
// they assume of clocks, and docs/decisions/0065-read-leases.md why they work like this.
//
//   1. While reads arrive, the leader asks the voters for promises. A voter that promises takes no
//      part in an election for `promise_length`. Neither does the leader, nor a restarted process.
//   2. With the promises of a majority no other leader can arise, so the leader's commit index is a
//      read index.
//   3. The leader lends the rest of that time to followers that ask, and commits nothing meanwhile
//      that one of them lacks. So when all of a holder's log is committed, it lacks no write.
//
// Each side counts by its own monotonic clock. The one that relies on a time counts from before it
// asked, and uses only `trusted_percent` of it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/administration.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class ReadLeases {
 public:
  using Mode = NodeParameters::ReadLeases;
  // No later version may shorten it: a restarted node keeps the promises of the process before.
  static constexpr Duration promise_length = milliseconds(200);
  static constexpr int64_t trusted_percent = 90;

  // `raft` outlives this object.
  ReadLeases(const raft::Raft& raft, bool may_have_promised, Instant now);
  // A replica gives and keeps promises in any mode.
  void set_mode(Mode mode) { mode_ = mode; }
  bool are_off() const { return mode_ == Mode::off; }

  // Whether Raft's commit index is a read index for the reads that have arrived up to `now`. Asking
  // also keeps the lease renewed for a while.
  bool covers_reads(Instant now);
  uint64_t rounds_saved() const { return rounds_saved_; }
  void on_message(NodeId from, const LeaseMessage& message, Instant now);

  // True: Raft must not see this message now, because of a promise. It comes from take_released().
  bool holds_back(const raft::Message& message, Instant now);
  std::vector<raft::Message> take_released(Instant now);

  struct Duties {
    std::vector<std::pair<NodeId, LeaseMessage>> messages;
    std::vector<NodeId> holders;  // followers that should get entries at once
    std::optional<Index> commit_limit;
  };
  // Before each flush of Raft.
  Duties end_turn(Instant now);
  Instant next_deadline() const;

 private:
  static constexpr Instant long_ago{INT64_MIN / 2};
  struct Loan {
    ReplicaId replica;
    Instant until = long_ago;
    Index owed;  // its log must reach this before it gets more time
  };

  bool leads() const { return raft_.role() == raft::Role::leader; }
  void follow_raft();
  void send(NodeId to, LeaseMessage::Kind kind, LeaseMessage message);
  void ask(Instant now);
  void promise(NodeId leader, LeaseMessage request, Instant now);
  void count_promise(NodeId voter, const LeaseMessage& message);
  void lend(NodeId follower, LeaseMessage request, Instant now);

  const raft::Raft& raft_;
  Mode mode_ = Mode::off;
  Instant promised_until_ = long_ago;
  std::map<std::pair<NodeId, size_t>, raft::Message> held_;  // the newest of each sender and kind

  // This replica's lease. It ends when one of the first three changes.
  Term term_;
  NodeId leader_;
  Index membership_;
  Instant lease_until_ = long_ago;
  Index commit_least_;                  // of a follower
  std::map<NodeId, Instant> promises_;  // of a leader: until when it relies on each

  std::map<NodeId, Loan> loans_;
  Instant loans_change_at_ = Instant::never();
  Instant wanted_until_ = long_ago;
  Instant ask_at_ = Instant::never();
  uint64_t rounds_saved_ = 0;
  std::vector<std::pair<NodeId, LeaseMessage>> messages_;
};

}  // namespace coterie::node
