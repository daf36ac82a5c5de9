// Translates the differences between frozen copies into the commands for a following Redis, in iterations
// (docs/decisions/0105-redis-as-a-follower.md). It encodes the changes of diff/key_differ.h.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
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

  // `between`: of those that were executed since the last copy, in their order. REQUIRES for both: iteration_ended()
  void begin_iteration(FollowedCopy next, const BulkCommands& between = {});
  // Brings a follower that has any of `possible`, the oldest first, to the last copy. The keys in which these
  // differ are sent whole, with the fewest kinds of commands. REQUIRES: there is one at least
  void begin_repair(std::span<const FollowedCopy> possible);
  bool iteration_ended() const { return legs_.empty(); }
  // The next bytes, after about `work_max` of work. They may be none, and may end within a command.
  // REQUIRES: !iteration_ended(), !lacks_values(), work_max > 0
  Payload next(size_t work_max);

  bool waits_for_values() { return !wanted_.are_ready(); }  // next() would get no further
  bool lacks_values() const;                                // stored ones cannot be read
  const Losses& losses() const { return losses_; }

 private:
  // An iteration goes from copy to copy.
  struct Leg {
    enum class Way : uint8_t { survey, changes, whole_values, repetition };

    Way way = Way::changes;
    FollowedCopy before, after;
    bool counts_losses = true;
    // Of a repetition.
    std::shared_ptr<const BulkCommand> command = nullptr;
    std::vector<std::string> words = {};
  };

  const FollowedData& before() const { return *legs_.front().before; }
  const FollowedData& after() const { return *legs_.front().after; }
  void begin_leg(CommandWriter& out);
  void compare_copies(CommandWriter& out);
  bool needs_commands(uint8_t db, std::string_view key) const;
  // These two return false to pause.
  bool write_keys(CommandWriter& out);
  bool write_key(CommandWriter& out, uint8_t db, const Record* old, const Record* now);
  bool write_rename(CommandWriter& out, const KeyDiffer::Rename& rename);  // false: it declines
  void write_libraries(CommandWriter& out);
  void select(CommandWriter& out, uint8_t db);
  bool is_held(const Record* record, const FollowedData& data) const;

  const rdb::Target target_;
  Losses losses_;
  FollowedCopy last_;
  std::deque<Leg> legs_;  // the first is under way
  bool leg_has_begun_ = false;
  KeyDiffer keys_;
  int selected_db_ = -1;
  std::unique_ptr<ValueCommands> value_;  // of the key at which `keys_` has stopped
  WantedValues wanted_;
};

// Whether no key has been written between two versions of the data. It can be false although they are equal.
bool shares_all(const FollowedData& data, const StateData& state);

}  // namespace coterie::state::follow
