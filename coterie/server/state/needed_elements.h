// Which blocks of a collection a request is going to use (values/blocks.h), as far as its arguments tell.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

// In both, `args` begins with the collection's key, and the arity fits.
void want_elements(const Value& value, const CommandDefinition& command,
                   std::span<const std::string_view> args, WantedValues& wanted);
// At most so many elements change, each perhaps in a block of its own. 0: only those at the ends of a list. It may
// read blocks, and is format.
uint64_t changed_elements(const Value& value, const CommandDefinition& command,
                          std::span<const std::string_view> args);

}  // namespace coterie::state
