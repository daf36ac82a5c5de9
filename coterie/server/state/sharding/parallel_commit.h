// The operations of a transaction that takes one commit (docs/internals/transactions.md). Each
// group computes the replies of its own commands, locks their keys, and votes. The transaction is committed
// as soon as all votes stand in the groups' logs. As in operations.h, the wire form is format.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

namespace number {
// Args: a ParallelCommitOperation; for a Prepare also its commands, one encoding (batch.h) after the other.
inline constexpr uint16_t parallel_commit = 1830;
}  // namespace number

struct Participant {
  GroupId group;
  uint64_t epoch = 0;  // see Poll
};

// The answer is a Vote. A Prepare waits only for prepared transactions of an earlier timestamp, so no deadlock can form.
struct Prepare {
  TransactionId id;
  uint64_t timestamp = 0;  // not 0
  std::vector<Participant> participants = {};
  uint32_t patience_ms = 0;  // both as in Lock
  uint64_t catalog = 0;
  // A command or a MULTI is divided among the groups. So no command may fail, and all take effect at one
  // log time. REQUIRES: their replies depend on the time only through the expiry of their keys
  bool indivisible = false;
  bool may_publish = false;  // true in one group, so that the messages keep their order
  Payload guards = {};       // of WATCH (data/transaction.h); empty: none
};

// What a vote demands of the transaction. Each field of a CommitDecision satisfies all votes.
struct Terms {
  int64_t time_ms = 0;  // these three: at least
  Revision revision = {};
  uint64_t clock = 0;
  int64_t before_ms = INT64_MAX;  // from this log time on, the replies may be wrong
};

struct Vote {
  enum class Outcome : uint8_t {
    prepared,
    applied,    // for Poll and Withdraw. The terms are those of the decision
    absent,     // it has no vote here, and will get none
    withdrawn,  // by this Withdraw
    busy,
    behind,
    stale_epoch,
    guard_failed,
    needs_speculation,
    needs_separating,  // the commands of this pipeline are to be sent one by one
    needs_one_clock,   // a command asks for the time, so they need a speculation
  };
  Outcome outcome = Outcome::prepared;
  Terms terms = {};
  std::vector<Payload> replies = {};
  bool publishes = false;
  bool is_urgent = false;  // other requests are likely to wait for its keys
  uint64_t epoch = 0;      // the group's own
  uint64_t timestamp = 0;  // with `busy`: the highest that was in the way
};

// A resolver asks for a group's vote, which cannot be withdrawn afterwards. If there is none, the group's
// epoch rises above `epoch`, so that a Prepare that is still on its way is refused. The answer is a Vote.
struct Poll {
  TransactionId id;
  uint64_t epoch = 0;
};

// The coordinator takes a vote back, unless a resolver has counted it. The answer is a Vote.
struct Withdraw {
  TransactionId id;
};

struct CommitDecision {
  TransactionId id;
  bool commits = false;
  Terms terms = {};
};

// Applies or drops the steps of these transactions, and releases their locks. The group remembers each
// that it has applied until it is told to forget it, as with Forget.
struct FinishPrepared {
  std::vector<CommitDecision> decisions = {};
  std::vector<TransactionId> forgets = {};
};

// All other participants have voted, so this group finishes the transaction as soon as it has voted too.
// Only nodes of version 0.5 send it.
struct Delegate {
  TransactionId id;
  Terms others = {};
};

using ParallelCommitOperation = std::variant<Prepare, Poll, Withdraw, FinishPrepared, Delegate>;

// What a group keeps of a prepared transaction, in GroupTransaction::parts.
struct PreparedPart {
  std::vector<Participant> participants = {};
  Terms terms = {};
  bool indivisible = false;
  Payload steps = {};         // as one Part (encode_parts), while it holds its locks
  bool is_delegated = false;  // it waits, and `terms` are those of its Delegate

  static constexpr size_t wire_fields_min = 4;
};

// Whoever has the terms of all participants comes to this decision.
CommitDecision decision_of(const TransactionId& id, std::span<const Terms> votes);
// What the group does for a decision that commits.
Part part_of(const PreparedPart& prepared, const CommitDecision& decision);

Payload encode(const ParallelCommitOperation& operation);
// None: it is another command, or malformed.
std::optional<ParallelCommitOperation> parallel_commit_operation_of(const CommandView& request);
Reply encode_vote(const Vote& vote);
std::optional<Vote> decode_vote(const Reply& reply);  // none: it is another reply, such as an error
Payload encode_prepared_part(const PreparedPart& prepared);
PreparedPart decode_prepared_part(const Payload& bytes);  // an empty one if they are malformed

}  // namespace coterie::state
