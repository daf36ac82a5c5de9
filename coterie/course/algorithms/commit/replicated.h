// Two-phase commit between Raft groups, with commit wait. Coordinator and participants are groups,
// and what a site would write to its disk goes into the group's log. A dead coordinator then blocks
// the others for one election: its successor finds the decision in the log, or logs an abort.
//
// Every clock is within `uncertainty` of the true time. A transaction's timestamp is at least the
// latest time that it could be when it is submitted, and nobody learns of the commit until that
// timestamp has passed for sure. So whatever begins afterwards gets a higher one, by any clock, and
// a read of all groups at one timestamp needs no locks.
//
// Corbett et al., "Spanner: Google's Globally-Distributed Database", 2012, sections 3, 4.1 and 4.2.
// Unlike there, a transaction that meets a lock aborts (no wound-wait), the coordinator and not the
// client sends PREPARE, and a read goes through the log, since leaders have no leases.
//
//   Assumes     Nothing of delays. Messages may be lost or repeated; nodes restart with their logs.
//   Guarantees  Atomicity, whatever the clocks do; external consistency while they keep the bound.
//               Progress while majorities of the groups concerned can reach each other.
//   Does not    Discard old versions, decisions or log entries.
//   Costs       Six delays until the client is told, or twice the uncertainty and one millisecond
//               (the resolution of the clock) if that is longer.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/commit/ledger.h"
#include "coterie/course/algorithms/raft_member/group_member.h"

namespace coterie::commit {

struct ReplicaOptions {
  NodeId self = {};
  GroupId group = {};                                  // its own
  std::map<GroupId, std::vector<NodeId>> groups = {};  // all, with their nodes in rising order
  uint64_t seed = 1;
  // Of elections, and between two tries of a message. Votes are awaited for four times as long.
  Duration timeout = milliseconds(300);
  int64_t uncertainty_ms = 7;
  size_t open_max =
      1'000;  // each: transactions that it coordinates, reads it makes, reads it serves
};

// It goes to all nodes of a group, and the leader acts on it; `balances` go to the reader alone.
struct GroupMessage {
  enum class Kind : uint8_t { prepare, vote, decision, read, balances };
  Kind kind = Kind::prepare;
  GroupId from = {};
  Transaction transaction = {};  // of a read only the id
  Decision decision = {};        // of a vote with the prepare timestamp, of a read with its own
  Balances balances = {};
};

// To the leader of transaction.coordinator. Without an answer the outcome is unknown: submit it
// again, to the next leader. It is carried out once at most.
struct Submit {
  Transaction transaction;
};
// To any node: all accounts of all groups, at one timestamp.
struct Read {
  TransactionId id;
};

class Replica {
 public:
  using Message = std::variant<raft::Message, GroupMessage>;
  using Input = std::variant<Tick, Received<Message>, Submit, Read>;
  struct Answer {
    TransactionId id;
    Decision decision;
    Balances balances = {};  // of a read
  };
  struct Effects {
    std::vector<raft::Write> writes;  // durable before the messages leave
    std::vector<Outgoing<Message>> messages;
    std::vector<TransactionId> applied;  // the ledger has taken a record of these
    std::vector<Answer> answers;         // may repeat
    // Not taken: it does not lead that group, too many are open, or the groups named do not exist.
    std::vector<TransactionId> refused;
    void clear() {
      writes.clear(), messages.clear(), applied.clear(), answers.clear(), refused.clear();
    }
  };

  // REQUIRES: options.groups[options.group] holds options.self
  Replica(ReplicaOptions options, const raft::MemberDisk& disk, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  bool leads() const { return member_.serves(); }
  const Ledger& ledger() const { return ledger_; }

 private:
  struct Turn {
    Now now;
    Effects& out;
  };
  // A transaction that this leader coordinates and has not announced yet.
  struct Coordination {
    Transaction transaction;
    std::set<GroupId> awaited = {};  // empty: a decision is in the log, or on its way there
    Timestamp timestamp = 0;
    Instant give_up_at = {};
  };
  struct OwnRead {
    Answer answer;
    std::set<GroupId> awaited = {};
  };

  void on(Tick input, const Turn& turn);
  void on(Received<Message>& input, const Turn& turn);
  void on(const Submit& input, const Turn& turn);
  void on(Read input, const Turn& turn);

  // As the coordinator.
  void request_votes(const Coordination& open, const Turn& turn);
  void count_vote(const GroupMessage& vote, const Turn& turn);
  void decide(Coordination& open, Decision decision, const Turn& turn);
  void announce_decisions(const Turn& turn);
  // As a participant.
  bool vote(const Transaction& transaction, const Turn& turn);  // false: it has not prepared yet
  void serve_reads(const Turn& turn);
  // As a reader.
  void request_balances(const OwnRead& read, const Turn& turn);
  void collect_balances(const GroupMessage& message, const Turn& turn);

  void propose(const Record& record, const Turn& turn);
  void apply_log(const Turn& turn);
  void send(GroupId to, const GroupMessage& message, const Turn& turn) const;
  Timestamp earliest(const Turn& turn) const { return turn.now.wall.ms - options_.uncertainty_ms; }
  Timestamp latest(const Turn& turn) const { return turn.now.wall.ms + options_.uncertainty_ms; }

  ReplicaOptions options_;
  raft::GroupMember member_;
  raft::GroupMember::Effects log_effects_;  // empty between steps
  Ledger ledger_;
  std::map<TransactionId, Coordination> coordinations_;
  std::map<std::pair<NodeId, TransactionId>, Timestamp> waiting_reads_;
  std::map<TransactionId, OwnRead> own_reads_;
  Instant retry_at_ = Instant::never();
  Instant commit_wait_until_ = Instant::never();
};

}  // namespace coterie::commit
