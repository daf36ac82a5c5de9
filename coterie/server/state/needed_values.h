// Which stored values a request is going to use, as far as its arguments tell. A node fetches them ahead, so
// that the request need not wait for the disk. No reply depends on that: a value that is overlooked here,
// such as a key that a script has not declared, is read when it is used.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

struct StateData;

// `args` is room for the work, whose capacity the next call can use.
void want_values(const StateData& state, const CommandView& request, WantedValues& wanted,
                 std::vector<std::string_view>& args);
void want_values(const StateData& state, const CommandDefinition& command, uint8_t db,
                 std::span<const std::string_view> args, WantedValues& wanted);
// The ends of feeds, the keys that will be indexed next, and the hashes that lose fields with it.
void want_for_any_entry(const StateData& state, const Entry& entry, WantedValues& wanted);
// Those hashes, as many as one entry usually deals with.
void visit_expiring_hashes(const StateData& state, const Entry& entry,
                           const std::function<void(const Value&)>& visit);

// False: it only looks at keys, or replaces their values. REQUIRES: the arity fits
bool uses_contents(const CommandDefinition& command, std::span<const std::string_view> args);
// Keeps the values in memory that a command may use side by side.
std::vector<ValuePin> pin_named_values(const StateData& state, const CommandDefinition& command,
                                       uint8_t db, std::span<const std::string_view> args);
// What a command would have to hold in memory at once if all of its keys were stored. This is format.
uint64_t storable_bytes_of_keys(const StateData& state, const CommandDefinition& command,
                                uint8_t db, std::span<const std::string_view> args);

}  // namespace coterie::state
