// CLIENT PAUSE in a cluster. Each node holds its clients back while its state has a pause
// (server/connection/clients/scheduler.h). A node that is behind, or has just started, knows of none, so
// every group also refuses the writes that reach its log meanwhile.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

inline constexpr uint16_t change_pause_number = 1255;
inline constexpr int64_t pause_mode_max = 2;  // 0: none; 1: writes; 2: all commands
inline constexpr std::string_view paused_error =
    "TRYAGAIN not executed: CLIENT PAUSE has stopped all writes";

inline bool is_paused(const StateData& state) {
  return state.settings.pause_mode != 0 && state.now_ms < state.settings.pause_until_ms;
}

// `args`: a mode, and milliseconds. Of two pauses the stricter mode and the later end hold. Mode 0 ends it.
void change_pause(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

}  // namespace coterie::state
