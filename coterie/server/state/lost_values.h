// No replica can apply an entry that needs a value which it cannot read, and a replica without peers has nobody
// to ask. Two commands let such a leader write entries that avoid these values. The entries say all that is
// needed, so they do the same where the values are whole (docs/decisions/0097-files-that-a-start-needs.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/values/record.h"

namespace coterie::state {

struct StateData;

// Each has a block of session 0, ahead of all requests.
inline constexpr uint16_t stop_calls_number = 1902;     // args: as ScriptCalls counts them, rising
inline constexpr uint16_t expire_hashes_number = 1903;  // args: pairs of a database and a key
inline constexpr std::string_view lost_value_error =
    "CLUSTERDOWN a value is damaged on this node's disk: overwrite or delete the keys that the "
    "node's log names";

// These two depend on the node, so they must not decide what an entry does.
bool has_missing_content(const Value& value);
// It reads the command's values to find out. Always false on a replica that has peers.
bool meets_lost_value(const StateData& state, const CommandDefinition& command, uint8_t db,
                      std::span<const std::string_view> args);

// Counts the commands that the scripts of one entry call, from 1, and knows at which ones they are stopped.
class ScriptCalls {
 public:
  void stop_by(const StateData& state, const CommandView& stop_calls);
  // From now on it stops those that meet a lost value. Only for a read, or on a copy of the state.
  void probe() { probes_ = true; }
  // For the next call.
  bool stops(const StateData& state, const CommandDefinition& command, uint8_t db,
             std::span<const std::string_view> args);
  const std::vector<uint64_t>& stopped() const { return stopped_; }

 private:
  uint64_t count_ = 0;
  std::vector<uint64_t> stopped_;
  bool probes_ = false;
};

// The hashes that an entry may remove expired fields from. It refers to the entry's bytes.
class ExpiringHashList {
 public:
  using Visit = std::function<void(uint8_t db, const Record& hash)>;

  // None: the entry takes whichever are due.
  static std::optional<ExpiringHashList> of(const StateData& state, const Entry& entry);
  // Those that exist, and have expired fields at that time. `visit` may change the state.
  void visit_due(const StateData& state, int64_t time_ms, const Visit& visit) const;

 private:
  std::vector<std::string_view> args_;
};

std::span<const CommandDefinition> lost_value_commands();

}  // namespace coterie::state
