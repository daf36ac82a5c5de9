// Translates the differences between frozen copies into the commands for a following Redis, in rounds
// (docs/decisions/0105-redis-as-a-follower.md). It does not matter how the keys have changed. What two
// copies share in memory is passed over, so a round costs about as much as the changes did.
#pragma once

#include <cstdint>
#include <memory>

#include "coterie/server/state/changes/follower_marks.h"
#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/follow/losses.h"
#include "coterie/server/state/follow/value_commands.h"

namespace coterie::state::follow {

class Translation {
 public:
  // `held`: what the follower has. A round has begun that writes nothing, and finds its losses.
  // REQUIRES: the target has all commands of Redis 7.0
  Translation(FollowedCopy held, rdb::Target target);
  // For a standby cluster, which loses nothing, and gives its keys revisions of its own. No round has begun.
  explicit Translation(FollowedCopy held);

  void begin_round(FollowedCopy next);  // REQUIRES: round_ended()
  bool round_ended() const { return before_ == nullptr; }
  // The next bytes, after about `work_max` of work. They may be none, and may end within a command.
  // REQUIRES: !round_ended(), !lacks_values(), work_max > 0
  Payload next(size_t work_max);

  bool waits_for_values() { return !wanted_.are_ready(); }  // next() would get no further
  bool lacks_values() const;                                // stored ones cannot be read
  const Losses& losses() const { return losses_; }

 private:
  // Those that return a bool return false to pause.
  bool write_keys(CommandWriter& out);
  bool write_slot(CommandWriter& out);
  bool write_key(CommandWriter& out, const Record* old, const Record* now);
  void write_libraries(CommandWriter& out);
  void select(CommandWriter& out);
  bool is_held(const Record* record, const FollowedData& data) const;

  const rdb::Target target_;
  Losses losses_;
  FollowedCopy before_, after_;
  bool only_surveys_ = true;
  uint8_t db_ = 0;
  uint16_t slot_ = 0;
  TreePosition at_;
  int selected_db_ = -1;
  std::unique_ptr<ValueCommands> value_;  // of the key at `at_`
  WantedValues wanted_;
};

}  // namespace coterie::state::follow
