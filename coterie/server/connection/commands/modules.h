// In Redis some commands come from modules, and clients may look for those before they use them.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

inline constexpr int64_t module_version = 80'000;  // 8.0.0

// Only those whose commands the cluster's feature level has.
inline std::vector<std::string_view> listed_modules(const NodeContext& context) {
  const node::Catalog* local = context.view().catalog();
  std::vector<std::string_view> names;
  for (const auto& [name, feature] : {std::pair("ReJSON", Feature::json),
                                      {"search", Feature::search},
                                      {"bf", Feature::bloom_filters},
                                      {"vectorset", Feature::vector_sets}}) {
    if (local != nullptr && local->has(feature)) names.emplace_back(name);
  }
  return names;
}

}  // namespace coterie::server
