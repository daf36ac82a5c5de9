// Translates the differences between frozen copies into the commands for a following Redis, in iterations
// (docs/decisions/0105-redis-as-a-follower.md). It encodes the changes of diff/key_differ.h.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "coterie/server/state/changes/sync_marks.h"
#include "coterie/server/state/diff/key_differ.h"
#include "coterie/server/state/follow/losses.h"
#include "coterie/server/state/follow/value_commands.h"

namespace coterie::state::follow {

class Translation {
 public:
  // `held`: what the follower has. An iteration has begun that writes nothing, and finds its losses.
  // REQUIRES: the target has all commands of Redis 7.0
  Translation(FollowedCopy held, rdb::Target target);
  // For a standby cluster, which loses nothing, and gives its keys revisions of its own. No iteration has begun.
  explicit Translation(FollowedCopy held);

  void begin_iteration(FollowedCopy next);  // REQUIRES: iteration_ended()
  bool iteration_ended() const { return before_ == nullptr; }
  // The next bytes, after about `work_max` of work. They may be none, and may end within a command.
  // REQUIRES: !iteration_ended(), !lacks_values(), work_max > 0
  Payload next(size_t work_max);

  bool waits_for_values() { return !wanted_.are_ready(); }  // next() would get no further
  bool lacks_values() const;                                // stored ones cannot be read
  const Losses& losses() const { return losses_; }

 private:
  void compare_copies();
  // These two return false to pause.
  bool write_keys(CommandWriter& out);
  bool write_key(CommandWriter& out, uint8_t db, const Record* old, const Record* now);
  bool write_rename(CommandWriter& out, const KeyDiffer::Rename& rename);  // false: it declines
  void write_libraries(CommandWriter& out);
  void select(CommandWriter& out, uint8_t db);
  bool is_held(const Record* record, const FollowedData& data) const;

  const rdb::Target target_;
  Losses losses_;
  FollowedCopy before_, after_;
  bool only_surveys_ = true;
  bool may_rename_ = true;
  std::vector<uint8_t> flushed_;  // databases, whose keys `keys_` leaves out
  KeyDiffer keys_;
  int selected_db_ = -1;
  std::unique_ptr<ValueCommands> value_;  // of the key at which `keys_` has stopped
  WantedValues wanted_;
};

}  // namespace coterie::state::follow
