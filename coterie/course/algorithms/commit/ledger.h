// The replicated state of one group in replicated.h: accounts with all their versions, the locks of
// prepared transactions, and the decisions that the group has made as a coordinator. It changes by
// the records of the group's log alone, so every replica can take over from the leader.
//
// Corbett et al., "Spanner: Google's Globally-Distributed Database", 2012, sections 4.1.3 (safe
// time) and 4.2.1 (prepare timestamps).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::commit {

using TransactionId = Id<struct TransactionTag>;
using Timestamp = int64_t;                        // milliseconds of wall time
using Balances = std::map<std::string, int64_t>;  // by account; one that is absent holds 0

struct Change {
  GroupId group;
  std::string account;  // no two groups have accounts of the same name
  int64_t amount = 0;   // is added. No balance may fall below 0, or overflow
};

struct Transaction {
  TransactionId id = {};  // chosen by the client; the same when it asks again
  GroupId coordinator = {};
  std::vector<Change> changes = {};
};

struct Decision {
  bool commit = false;
  Timestamp timestamp = 0;  // of a commit
  bool operator==(const Decision&) const = default;
};

// A record may be in the log more than once: the first of its kind for a transaction counts.
struct Record {
  enum class Kind : uint8_t {
    prepare,  // participant: takes the locks, or aborts if one is held or money is lacking
    decide,   // coordinator
    finish,   // participant: carries out the decision, and releases the locks
    advance,  // nothing is prepared at or before decision.timestamp from now on
  };
  Kind kind = Kind::prepare;
  Transaction transaction = {};
  Decision decision = {};
};

class Ledger {
 public:
  struct Prepared {
    Transaction transaction;
    Timestamp timestamp = 0;  // it will not commit below this
    Balances after;           // of the accounts that it has locked
  };

  explicit Ledger(GroupId group) : group_(group) {}

  void apply(const Record& record);

  const std::map<TransactionId, Prepared>& prepared() const { return prepared_; }
  std::optional<Decision> decided(TransactionId id) const;   // as its coordinator
  std::optional<Decision> finished(TransactionId id) const;  // as a participant
  // Up to here balances_at() will never change.
  Timestamp safe_time() const;
  Balances balances_at(Timestamp timestamp) const;

 private:
  std::optional<Balances> try_changes(const Transaction& transaction) const;
  void prepare(const Transaction& transaction);
  void finish(TransactionId id, Decision decision);

  GroupId group_;
  Timestamp highest_ = 0;  // of all commits and reads
  std::map<std::string, std::map<Timestamp, int64_t>> versions_;
  std::map<TransactionId, Prepared> prepared_;
  std::map<TransactionId, Decision> decided_, finished_;
};

}  // namespace coterie::commit
