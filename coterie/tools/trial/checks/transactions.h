// Puts each transaction across groups together again from the groups' logs. The logs have its locks and
// its writes, but neither its requests nor their replies. So the keys that it held are gathered into one
// unsharded state, on which a request gives the reply that a single server would have given.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::trial {

struct LoggedTransaction {
  struct Held {
    state::Keyspace keyspace;  // all of that group
    std::set<std::string> keys;
    std::vector<state::Step> steps;  // once it has voted, or the transaction is committed
  };

  // `group` has just granted the lock. `control` is the state of the control group.
  void add(const state::Lock& lock, const state::Locked& granted, const state::StateData& group,
           const state::StateData& control);
  // Locks on keys do not keep an index from being created or dropped. Due whenever `control` has changed
  // before the commit.
  void note_indexes(const state::StateData& control);
  bool holds(const state::Scope& scope) const;
  // Its keys as they were before it, at its time, with the scripts, settings and tables of the control group.
  state::StateData as_one_server() const;

  std::map<GroupId, Held> held;
  std::set<std::string> names;
  bool holds_all = false, guards_hold = true;
  bool is_void = false;  // it was prepared, and a vote has been withdrawn
  // By what its groups have offered.
  bool has_limit = false, has_ceiling = false, is_at_limit = false;
  uint64_t ceiling = 0;  // the lowest of its groups, which decides its working memory; 0: none
  state::StateData without_keys;
  // It may also have searched under the catalog of the group that it locked last, or under any since.
  std::vector<std::vector<state::search::Index>> other_indexes;
  uint64_t catalog = 0;  // the version that was noted last
  int64_t time_ms = 0;   // at which it sees all keys: that of its commit, but not before any grant
  // Once it is committed.
  uint64_t position = 0;           // as in oracle.h
  std::vector<state::Step> steps;  // of all groups
};

// Finds the transactions that explain the replies of one connection. A transaction may hold several
// requests of a pipeline, so each request is also tried on what the one before has left. It may also begin
// with the requests of other connections, so a request that stays unexplained is tried after some of its steps.
class TransactionReplay {
 public:
  explicit TransactionReplay(NodeId node) : node_(node) {}

  void committed(NodeId coordinator, const std::shared_ptr<const LoggedTransaction>& transaction);
  // The position of the first transaction, from `least` on, in which the request (batch.h) gets this
  // reply. nullptr stands for any reply. REQUIRES: it is called in the order of the requests
  std::optional<uint64_t> explain(const Payload& request, const resp::Value* reply,
                                  resp::Protocol protocol, uint64_t least);
  // What the last request has got instead, in words. Empty: no transaction held its keys.
  const std::string& other_reply() const { return other_reply_; }

 private:
  struct Replay {
    std::shared_ptr<const LoggedTransaction> transaction;
    state::StateData state;
  };

  std::vector<Replay> replays_within_batches(const state::Scope& scope) const;

  const NodeId node_;
  std::vector<std::shared_ptr<const LoggedTransaction>> committed_;
  std::vector<Replay> begun_;  // they have explained the last request
  std::string other_reply_;
};

resp::Value reply_of_one_server(state::StateData& data, const state::CommandView& request,
                                resp::Protocol protocol);
// Up to what may differ in a sharded cluster.
bool replies_agree(const resp::Value& a, const resp::Value& b, bool ordered);
// Encodes an EXEC of these commands (batch.h) without guards.
Payload exec_request(uint8_t db, std::string_view commands);

}  // namespace coterie::trial
