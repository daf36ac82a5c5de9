// The Resolver ends transactions whose coordinator is gone. It watches the groups that this node leads.
// When a transaction has been there for a while, it asks the coordinator whether that is still at work.
// If not, or if the coordinator is silent, it has the home abort the transaction unless it is committed,
// and carries the home's decision out. Time only decides when to ask: a wrong suspicion is safe.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "coterie/server/shard/router/coordinator.h"

namespace coterie::state {
struct GroupTransaction;
}

namespace coterie::shard {

class Resolver {
 public:
  // `groups` and `coordinator` outlive it. `patience`: as in RouterOptions.
  Resolver(Groups& groups, const Coordinator& coordinator, Duration patience);

  void turn(Instant now);
  Instant next_deadline() const { return look_at_; }
  uint64_t resolved() const { return resolved_; }

 private:
  using Key = std::pair<GroupId, state::TransactionId>;
  struct Watched {
    Instant heard_at;  // of its coordinator
    bool resolving = false;
    bool disowned = false;  // its coordinator has said that it has ended
  };

  void on_message(NodeId from, const Payload& message);
  void resolve(const Key& key, const state::GroupTransaction& transaction);
  void carry_out(const Key& key, GroupId home, const state::Decision& decision);
  void try_again(const Key& key);

  Groups& groups_;
  const Coordinator& coordinator_;
  const Duration interval_;
  Instant look_at_{0};
  std::map<Key, Watched> watched_;
  uint64_t resolved_ = 0;
};

}  // namespace coterie::shard
