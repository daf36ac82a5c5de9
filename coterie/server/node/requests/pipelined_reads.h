// Decides which reads of a mixed pipeline stay out of the log (docs/decisions/0003-mixed-pipelines.md).
// Such a read must be answered at the moment when the next request of its node is applied, so its
// reply cannot wait for room as the replies of the log do. Its size must be known to be modest.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/server/state/state.h"

namespace coterie::node {

// A generous estimate of the reply, if writes of `written_bytes` come first. None: the command must
// go through the log.
std::optional<uint64_t> estimate_pipelined_reply(const state::State& state,
                                                 const state::CommandDefinition& command,
                                                 uint8_t db, std::span<const std::string_view> args,
                                                 uint64_t written_bytes);

}  // namespace coterie::node
