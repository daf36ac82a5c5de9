// A SlotBatch moves some slots from a group that this node leads to another one. Or it takes a step of a prefix
// rule, which moves some of the keys of some slots in the same way.
//
// The batch sends the keys in iterations (edits/slot_sender.h) while clients go on using them. When an iteration has
// become small, a transaction locks the slots, the last iteration is sent, and the slots change their owner.
// The control group is the home of that transaction, because it is the one group that is never dropped.
// Each iteration also sends the records of ONCE and FENCE (name_transfer.h).
//
// Clients of the slots wait from the lock to the end. If the last iteration turns out to be large after all,
// as it does after FLUSHALL, the lock is released and the iterations go on. What counts as small doubles
// whenever the iterations do not shrink, so the batch ends under any load.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/byte_pace.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/moves/batch_plan.h"
#include "coterie/server/shard/moves/name_transfer.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::shard {

class SlotBatch {
 public:
  // What the batches of one source share. A Source outlives its batches.
  struct Source {
    BytePace pace;  // keeps ShardMap::move_bytes_per_second
    uint64_t last_import = 0;
    // By target, the transfer of the last successful batch. The next batch sends only the differences.
    std::map<GroupId, std::unique_ptr<NameTransfer>> names = {};
  };
  // `patience`: for how long the batch keeps or awaits the locks while nothing happens.
  SlotBatch(Groups& groups, Coordinator& coordinator, Source& source, const BatchPlan& plan,
            const BatchLimits& limits, Duration patience);
  ~SlotBatch();
  SlotBatch(const SlotBatch&) = delete;
  SlotBatch& operator=(const SlotBatch&) = delete;

  void turn();  // a bounded amount of work
  Instant next_deadline() const;
  // Ends the batch without an error, unless it is being committed.
  void give_up();

  const BatchPlan& plan() const { return plan_; }
  bool ended() const { return stage_ == Stage::ended; }
  bool moved() const { return moved_; }
  const std::string& error() const { return error_; }
  uint64_t keys() const { return sender_.keys(); }
  uint64_t sent_bytes() const { return sent_bytes_; }
  unsigned rounds() const { return iterations_; }
  Duration longest_pause() const { return longest_pause_; }

 private:
  enum class Stage : uint8_t { beginning, sending, locking, catching_up, committing, ended };

  void ask_target(const state::Operation& operation,
                  void (SlotBatch::*answered)(const GroupReply<uint64_t>&));
  void begin_import();
  void on_begun(const GroupReply<uint64_t>& reply);
  void begin_iteration();
  void fetch_ahead();
  bool may_send() const;
  Instant send_at() const;
  void send_piece();
  void on_piece_taken(const GroupReply<uint64_t>& reply);
  void end_iteration();
  void lock();
  Instant lock_deadline() const;
  void on_locked(const Attempt::LockResult& result);
  bool replica_has_lock() const;
  void commit();
  void unlock();
  void end(std::string error);
  Instant now() const { return groups_.now().monotonic; }

  Groups& groups_;
  Coordinator& coordinator_;
  Source& source_;
  const BatchPlan plan_;
  const size_t piece_work_;
  Duration patience_;
  Instant begun_at_;
  Stage stage_ = Stage::beginning;
  uint64_t import_ = 0;
  bool has_import_ = false;           // the target has begun the import
  std::map<uint64_t, CallId> calls_;  // to the target
  uint64_t last_call_ = 0;

  state::SlotSender sender_;
  state::WantedValues wanted_;                          // for the next piece
  std::shared_ptr<state::StoredValues> stored_values_;  // of the source; null: it has none
  bool awaits_values_ = false;
  std::unique_ptr<NameTransfer> names_;  // until the batch has ended
  uint64_t sequence_ = 0;
  uint64_t target_digest_;
  unsigned iterations_ = 0;
  uint64_t small_work_;
  uint64_t previous_work_ = 0;
  bool paced_ = true;
  Instant progress_at_;

  std::optional<Attempt> attempt_;
  std::vector<GroupId> locked_;
  Payload creations_;  // the source's recent creations of keys, from its lock
  std::optional<Instant> paused_since_;
  Duration longest_pause_;
  uint64_t sent_bytes_ = 0;
  bool moved_ = false;
  std::string error_;
};

}  // namespace coterie::shard
