// A Cut finds a place in the log of each group, such that these places are one moment of the cluster: no
// transaction is half applied there, and no slot is in two groups or in none.
//
// It first probes the groups, so that it locks none while another is down. If two probes in a row find
// the same places and no lock, they are a cut. Otherwise it locks out the writers, and probes once more. For
// a snapshot or an export, one replica of each group freezes its state under exclusive locks instead.
//
// The cut of a group that is alone needs no locks: any place after a linearizable read will do.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "coterie/server/node/messages/durability.h"
#include "coterie/server/shard/backups/backup_copies.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/router/probes.h"
#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

class Cut {
 public:
  struct Holder {
    NodeId node;  // that has the frozen copy
    bool has_frozen = false;
    uint64_t keys = 0;
    node::LogPosition position = {};
    ClusterId identity = {};
  };

  // `own`: this node's copies. The first three outlive it. `request`: any but for a next piece or a
  // group_log.
  Cut(NodeGroups& groups, Coordinator& coordinator, const BackupCopies& own,
      const RouterOptions& options, node::BackupRequest request);
  ~Cut();  // releases the copies
  Cut(const Cut&) = delete;
  Cut& operator=(const Cut&) = delete;

  void turn(Instant now);
  Instant next_deadline() const;
  void on_frozen(NodeId from, const CopyMessage& message);

  // Not empty: it has given up, after the request timeout. It is an error for a client.
  const std::string& failure() const { return failure_; }
  // From then on the following four stay as they are, and turn() keeps the copies alive.
  bool is_made() const { return stage_ == Stage::made; }
  bool is_of_one_group() const { return is_of_one_group_; }
  const state::TransactionId& id() const { return id_; }
  const std::map<GroupId, Holder>& holders() const { return holders_; }
  int64_t time_ms() const { return time_ms_; }

 private:
  enum class Stage : uint8_t {
    pausing,
    catching_up,
    probing,
    locking,
    confirming,
    freezing,
    committing,
    made,
    failed
  };

  void begin();
  void on_caught_up(const Response& reply);
  void probe(void (Cut::*next)(const Probes::Answers&));
  void on_first_probes(const Probes::Answers& probes);
  void on_second_probes(const Probes::Answers& probes);
  void lock(const Probes::Answers& probes);
  void on_locked(const Attempt::LockResult& result, state::SlotSet slots);
  void on_confirmed(const Probes::Answers& probes);
  void make_point(const Probes::Answers& probes);
  void freeze();
  void commit();
  void restart(GroupId obstacle, Duration pause);
  void tell_holders(CopyMessage::Kind kind);
  void enter(Stage stage, Duration time);
  bool is_point() const { return request_.kind == node::BackupRequest::Kind::point; }
  Duration bearable_wait() const;

  NodeGroups& groups_;
  Coordinator& coordinator_;
  const BackupCopies& own_;
  const node::BackupRequest request_;
  const Duration patience_;
  const Instant began_, deadline_;
  Stage stage_ = Stage::pausing;
  Instant due_at_;      // of the stage's next step
  Instant give_up_at_;  // of freezing
  bool is_of_one_group_ = false;
  bool waits_ = false;  // for its locks
  GroupId obstacle_;    // the group that it has waited for last
  Instant obstacle_since_;
  Probes probes_{groups_};
  Probes::Answers first_probes_;
  Instant probed_at_;
  Duration round_trip_;                                 // of the last probes
  std::map<state::TransactionId, Instant> first_seen_;  // the transactions that hold locks
  state::SlotSet unlocked_;  // left out, or held by a transaction in doubt
  std::unique_ptr<Attempt> attempt_;
  state::TransactionId id_;
  std::map<GroupId, Holder> holders_;
  int64_t time_ms_ = 0;
  std::string failure_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
