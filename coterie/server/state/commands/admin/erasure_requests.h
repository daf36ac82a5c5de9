// The internal commands by which a cluster erases deleted data from its disks (docs/decisions/0118-erasure.md).
// Neither has arguments.
#pragma once

#include <cstdint>
#include <span>

#include "coterie/base/reply.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t ask_erasure_number = 1292;
// It does nothing. Like any request, it acknowledges the replies that its session has received.
inline constexpr uint16_t release_replies_number = 1293;

// Raises ClusterSettings::erasure_ms to the log time, or else by one, and answers it.
void ask_erasure(StateData& state, ReplyBuilder& reply);

std::span<const CommandDefinition> erasure_commands();

}  // namespace coterie::state
