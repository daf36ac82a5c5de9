// Changing a part of a stored value writes all of it again, and the old copy stays until the next snapshot.
// No snapshot can be made within an entry. So if its disk could not take all values again, the leader begins
// each entry with a limit, and every replica refuses the requests beyond it
// (docs/decisions/0091-tiering.md). What is counted is format.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string_view>

#include "coterie/base/entry.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t limit_rewrites_number =
    1901;  // args: bytes (decimal). In a block of session 0
inline constexpr std::string_view rewrite_refused_error =
    "DISKFULL not executed: the disk has no room for new copies of these values: change fewer at a "
    "time, "
    "delete whole keys, or make room";
// For a script or transaction that has begun.
inline constexpr std::string_view rewrite_stopped_error =
    "OOM neither the disk nor memory has room for so many changed values: change fewer at a time, "
    "or make room on the disk";

// Of one entry.
class RewriteBudget {
 public:
  // Without a limit it counts nothing.
  explicit RewriteBudget(std::optional<uint64_t> bytes_max = {}) : bytes_max_(bytes_max) {}

  void limit_by(const StateData& state, const CommandView& limit_rewrites);
  // Counts the values that the request names and may change, each once, unless they exceed the limit.
  bool admits(const StateData& state, const CommandView& request) {
    return !bytes_max_ || take(state, request);
  }
  // The same for a command that a script calls. REQUIRES: its arity fits
  bool admits(const StateData& state, const CommandDefinition& command, uint8_t db,
              std::span<const std::string_view> args);
  // Whether short commands have made far more new values than the limit, as SETRANGE can.
  bool is_outgrown(const StateData& state) const;
  uint64_t bytes() const { return bytes_; }

 private:
  struct Rewrites;

  bool take(const StateData& state, const CommandView& request);
  bool take(Rewrites& rewrites);

  std::optional<uint64_t> bytes_max_;
  uint64_t bytes_ = 0;
  std::optional<uint64_t> storable_bytes_max_;
  std::set<uint64_t> counted_;  // hashes of keys and blocks
};

// An estimate for the next entry, including the hashes whose fields expire with it.
uint64_t rewritten_bytes(const StateData& state, const Entry& entry);

std::span<const CommandDefinition> rewrite_commands();

}  // namespace coterie::state
