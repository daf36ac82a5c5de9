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

#include "coterie/base/time.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// Its arguments are one of these. A history is the replication id of one connection.
//   history iteration FREEZE                  the iteration brings the follower to the data at this place in the log
//   history iteration FREEZE parent offset    likewise, and the follower comes from there
//   history iteration END offset              the iteration ends at this offset
//   history iteration DROP                    the follower has not executed the iteration
inline constexpr uint16_t sync_mark_number = 1275;

// It follows the end of an iteration and changes nothing, so the offset behind it stands for the same data.
inline constexpr std::string_view acknowledgement_request =
    "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";

inline constexpr std::string_view several_groups_error =
    "ERR a Redis can follow a sharded cluster only while one group has all slots: remove the "
    "others with `coterie shard remove`";

struct FollowedData {
  Keyspace keyspace;
  Libraries libraries;
  int64_t now_ms = 0;
  std::shared_ptr<StoredValues> stored_values;
  std::vector<Keyspace> of_other_groups = {};  // no slot has keys in two of them
};
using FollowedCopy = std::shared_ptr<const FollowedData>;

class SyncMarks {
 public:
  static constexpr size_t histories_max =
      16;  // a further one replaces the one that was used longest ago

  // The follower has acknowledged all earlier iterations.
  void freeze(std::string_view history, uint64_t iteration, const StateData& state);
  void inherit(std::string_view history, std::string_view parent, uint64_t offset);
  void end_iteration(std::string_view history, uint64_t iteration, uint64_t offset);

  // Both return null if this node does not know.
  FollowedCopy frozen_for(std::string_view history, uint64_t iteration) const;
  FollowedCopy at_offset(std::string_view history, uint64_t offset) const;

  bool empty() const { return histories_.empty(); }
  bool keep(std::string_view history);  // counts as a use. False: it is forgotten
  void forget_unused(Instant now, Duration limit);
  void drop(std::string_view history) { histories_.erase(std::string(history)); }
  void clear() { histories_.clear(); }

 private:
  struct History {
    uint64_t iteration = 0;
    FollowedCopy frozen;
    std::map<uint64_t, FollowedCopy> by_offset;
    std::string parent;
    Instant used_at = Instant::never();  // never: since the last forget_unused()
  };

  std::map<std::string, History, std::less<>> histories_;
};

// The reply depends only on the arguments and the replicated state. REQUIRES: args.size() >= 3
void apply_sync_mark(const StateData& state, std::span<const std::string_view> args,
                     ReplyBuilder& reply);

std::span<const CommandDefinition> sync_mark_commands();

}  // namespace coterie::state
