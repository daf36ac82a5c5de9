// A Cut gets frozen copies of all groups that together are one moment of the cluster. It is a transaction
// that locks everything, has one replica of each group freeze its state, and commits. So no other
// transaction is half applied in the copies, and no slot is in two of them or in none. Other commands wait
// meanwhile, for a few commits.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "coterie/server/shard/backups/frozen_copies.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

class Cut {
 public:
  struct Holder {
    NodeId node;
    bool has_frozen = false;
    uint64_t keys = 0;
  };

  // `own`: this node's copies. All four outlive it. REQUIRES: groups.map() != nullptr
  Cut(Groups& groups, Coordinator& coordinator, const FrozenCopies& own,
      const RouterOptions& options);
  ~Cut();  // releases the copies
  Cut(const Cut&) = delete;
  Cut& operator=(const Cut&) = delete;

  void turn(Instant now);
  Instant next_deadline() const;
  void on_frozen(NodeId from, const CopyMessage& message);

  // Not empty: it has given up, after the request timeout. It is an error for a client.
  const std::string& failure() const { return failure_; }
  // From then on the following three stay as they are, and turn() keeps the copies alive.
  bool is_made() const { return stage_ == Stage::made; }
  const state::TransactionId& id() const { return id_; }
  const std::map<GroupId, Holder>& holders() const { return holders_; }
  int64_t time_ms() const { return time_ms_; }

 private:
  enum class Stage : uint8_t { pausing, locking, freezing, committing, made, failed };

  void lock();
  void on_locked(const Attempt::LockResult& result);
  void freeze();
  void commit();
  void restart(GroupId obstacle, Duration pause);
  void tell_holders(CopyMessage::Kind kind);
  void enter(Stage stage, Duration time);

  Groups& groups_;
  Coordinator& coordinator_;
  const FrozenCopies& own_;
  const Duration patience_;
  const Instant deadline_;
  Stage stage_ = Stage::pausing;
  Instant due_at_;      // of the stage's next step
  Instant give_up_at_;  // of freezing
  bool waits_ = false;  // for its locks
  GroupId obstacle_;    // the group that it has waited for last
  Instant obstacle_since_;
  std::unique_ptr<Attempt> attempt_;
  state::TransactionId id_;
  std::map<GroupId, Holder> holders_;
  int64_t time_ms_ = 0;
  std::string failure_;
};

}  // namespace coterie::shard
