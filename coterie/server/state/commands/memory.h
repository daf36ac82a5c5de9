// MEMORY USAGE, the one subcommand of MEMORY that reads the state. Connections answer the others,
// and list this definition among theirs (server/connection/commands/memory.cc).
#pragma once

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

void memory_usage(Execution& x);

inline constexpr KeySpecification memory_usage_key[] = {{.flags = key_ro, .begin = 2}};
inline constexpr CommandDefinition memory_usage_definition = {
    .number = 1109,
    .name = "memory|usage",
    .arity = -3,
    .flags = flag_readonly,
    .keys = memory_usage_key,
    .needs = Needs::key_only,
    .summary = "An estimate of the bytes that a key and its value take. All elements count.",
    .arguments = "<key> [SAMPLES <count>]",
    .run = memory_usage};

}  // namespace coterie::state
