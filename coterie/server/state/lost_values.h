// No replica can apply an entry that needs a value which it cannot read, and a replica without peers has nobody
// to ask. Two commands let such a leader write entries that avoid these values. The entries say all that is
// needed, so they do the same where the values are whole (docs/decisions/0097-files-that-a-start-needs.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

class Execution;
struct StateData;

// Each has a block of session 0, ahead of all requests.
inline constexpr uint16_t stop_calls_number =
    1902;  // args: steps as EntrySteps counts them, rising
inline constexpr uint16_t expire_hashes_number = 1903;  // args: pairs of a database and a key
inline constexpr std::string_view lost_value_error =
    "CLUSTERDOWN a value is damaged on this node's disk: overwrite or delete the keys that the "
    "node's log names";
inline constexpr std::string_view unreadable_value_error =
    "CLUSTERDOWN not executed: a value is damaged on this node's disk. Try again, or use another "
    "node. If the damage stays, overwrite or delete the keys that the node's log names";

// These three depend on the node, so they must not decide what an entry does.
bool has_missing_content(const Value& value);
bool is_indexing_held_up(const StateData& state);  // by a value that is known to be lost
// False: the entry's requests and deadlines use only values that are in memory. REQUIRES: it is the state's next entry
bool may_use_cold_values(const StateData& state, const Entry& entry);

// A key with the unknown value (salvage.h) can only be overwritten or deleted. Even its type may be wrong.
inline bool is_unknown(const Value& value) {
  return value.is_stored() && value.stored().name == unknown_value_name;
}
bool names_unknown_value(const Execution& x);
bool uses_unknown_value(const Execution& x);  // a script does so only by its calls

// Whether the test holds for the request, or for a command within EXEC, ONCE, FENCE or a routed request.
// What is unknown or malformed is passed over, since it is not executed.
using CommandTest = std::function<bool(const CommandDefinition& command, uint8_t db,
                                       std::span<const std::string_view> args)>;
bool any_command_in(const CommandView& request, const CommandTest& test);

// False for an entry that has no place for a list of stops.
bool may_build_indexes(const StateData& state, const Entry& entry);
// Indexes are built and feeds are written even by an entry without requests.
bool uses_values_in_any_entry(const StateData& state);

// Counts the steps of one entry from 1, and knows which ones are stopped. Each command that a script calls is
// a step. With Feature::lone_lost_values, so are each request, each eviction, and these two.
class EntrySteps {
 public:
  static constexpr uint64_t indexing_step = 1, expiry_step = 2;

  static std::vector<uint64_t> listed_in(const StateData& state, const Entry& entry);
  void stop_at(std::vector<uint64_t> steps) { stopped_ = std::move(steps); }  // rising
  bool stops_next() { return std::ranges::binary_search(stopped_, ++count_); }
  uint64_t count() const { return count_; }

  // From now on a lost value breaks off a call, as it does within a LossTrap. Only for a read, or on a copy.
  void probe() { probes_ = true; }
  // Runs a script's call. False: it was broken off.
  template <class Call>
  bool completes(const std::shared_ptr<StoredValues>& values, const Call& call) {
    if (values == nullptr || (!probes_ && !values->trap.is_set())) return call(), true;
    if (completes_without_loss(values, call)) return true;
    if (first_broken_off_ == 0) first_broken_off_ = count_;
    return false;
  }
  uint64_t first_broken_off() const { return first_broken_off_; }  // 0: none

 private:
  uint64_t count_ = 0, first_broken_off_ = 0;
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
