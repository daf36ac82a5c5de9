// The frozen copies from which a node can serve a Redis that follows the cluster
// (docs/decisions/0105-redis-as-a-follower.md). The node that serves it writes *marks* into the log. They
// change nothing that is replicated, but tell every node which data the follower has at which offset.
//
// A node may miss or forget any of them. It then knows no copy for an offset, but never a wrong one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/state/changes/bulk_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// Its arguments are one of these. A history is the replication id of one connection.
//   history iteration FREEZE                  the iteration brings the follower to the data at this place in the log
//   history iteration FREEZE parent offset    likewise, and the follower comes from there
//   history iteration END offset              the iteration, or a repair of it, ends at this offset
//   history iteration DROP                    nobody may resume from this history
inline constexpr uint16_t sync_mark_number = 1275;

// It changes nothing, and is sent behind an iteration once the follower has proved that it has executed that. So a
// follower at the offset behind it has the iteration's data, while one at the iteration's end may have dropped it.
inline constexpr std::string_view acknowledgement_request =
    "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";

inline constexpr std::string_view several_groups_error =
    "ERR a Redis can follow a sharded cluster only while one group has all slots: remove the "
    "others with `coterie shard remove`";

class SyncMarks {
 public:
  static constexpr size_t histories_max =
      16;  // a further one replaces the one that was used longest ago

  // The follower has acknowledged all earlier iterations.
  void freeze(std::string_view history, uint64_t iteration, const StateData& state);
  void inherit(std::string_view history, std::string_view parent, uint64_t offset);
  void end_iteration(std::string_view history, uint64_t iteration, uint64_t offset);

  FollowedCopy frozen_for(std::string_view history, uint64_t iteration) const;  // null: not known
  // A follower at this offset has one of these, of which the last is the newest. Empty: not known.
  std::vector<FollowedCopy> at_offset(std::string_view history, uint64_t offset) const;

  // The node that serves a history collects bulk commands for it, from its next FREEZE on.
  void collect_for(std::string_view history);
  void stop_collecting(std::string_view history);
  bool collects() const { return !collections_.empty(); }
  void add(const std::shared_ptr<const BulkCommand>& command);
  // Those before the history's latest FREEZE, and behind the one before that.
  BulkCommands take_bulk_commands(std::string_view history);

  bool empty() const { return histories_.empty(); }
  bool keep(std::string_view history);  // counts as a use. False: it is forgotten
  void forget_unused(Instant now, Duration limit);
  void drop(std::string_view history) { histories_.erase(std::string(history)); }
  void clear() { histories_.clear(), collections_.clear(); }

 private:
  struct Place {
    FollowedCopy copy;
    std::vector<FollowedCopy> possible;  // as at_offset() returns them
  };
  struct History {
    uint64_t iteration = 0;
    FollowedCopy frozen;
    std::vector<FollowedCopy> began_with;  // what the follower may have had. Empty: not known
    std::map<uint64_t, Place> by_offset;
    std::string parent;
    Instant used_at = Instant::never();  // never: since the last forget_unused()
  };
  struct Collection {
    int64_t until_ms = INT64_MIN;
    uint64_t made_bytes = 0;
    BulkCommands open, closed;
  };

  std::map<std::string, History, std::less<>> histories_;
  std::map<std::string, Collection, std::less<>> collections_;
};

// The reply depends only on the arguments and the replicated state. REQUIRES: args.size() >= 3
void apply_sync_mark(const StateData& state, std::span<const std::string_view> args,
                     ReplyBuilder& reply);

std::span<const CommandDefinition> sync_mark_commands();

}  // namespace coterie::state
