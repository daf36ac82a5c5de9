// In Redis the JSON.* commands come from a module, and some clients look for it before they use them.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

inline constexpr std::string_view json_module_name = "ReJSON";
inline constexpr int64_t json_module_version = 80'000;  // 8.0.0

// Only when the cluster's feature level has the commands.
inline bool lists_json_module(const NodeContext& context) {
  const state::State* local = context.view().local_state();
  return local != nullptr &&
         state::is_known_at(*state::find_command("json.set"), local->feature_level());
}

}  // namespace coterie::server
