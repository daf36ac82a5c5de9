// The Resolver ends transactions whose coordinator is gone. It watches the groups that this node leads.
// When a transaction has been there for a while, it asks the coordinator whether that is still at work.
// If not, or if the coordinator is silent or its link has closed, it finds out the transaction's fate and
// carries that out. It has the home abort the transaction unless it is committed, or polls the votes of a
// prepared one. Time only decides when to ask: a wrong suspicion is safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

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
    Instant heard_at;      // of its coordinator
    Duration busy_before;  // Groups::busy_time() of that node, at that time
    bool resolving = false;
    bool disowned = false;  // its coordinator has said that it has ended
  };

  void look(Instant now, bool asks);
  bool is_abandoned(const Watched& watched, const state::GroupTransaction& transaction,
                    Instant now) const;
  void on_message(NodeId from, const Payload& message);
  bool has_left(GroupId group) const;
  void ask_home(const Key& key, const state::GroupTransaction& transaction);
  void carry_out(const Key& key, GroupId home, const state::Decision& decision);
  void poll_votes(const Key& key, const state::GroupTransaction& transaction);
  void carry_out(const Key& key, const std::vector<GroupId>& participants,
                 const state::CommitDecision& decision);
  void forget(const Key& key, const std::vector<GroupId>& keepers);
  // A callback for `count` calls. `next` follows if all succeed, at once if there are none.
  Done after_all(const Key& key, size_t count, std::function<void()> next);
  void try_again(const Key& key);

  Groups& groups_;
  const Coordinator& coordinator_;
  const Duration patience_;
  Instant look_at_{0}, ask_at_{0};
  uint64_t links_lost_ = 0;
  Instant alert_until_{0};
  std::map<Key, Watched> watched_;
  uint64_t resolved_ = 0;
};

}  // namespace coterie::shard
