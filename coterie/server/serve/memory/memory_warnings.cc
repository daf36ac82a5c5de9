// See memory_warnings.h.
#include "coterie/server/serve/memory/memory_warnings.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::server {

std::string MemoryWarnings::observe(const state::State& state) {
  using state::MemoryLevel;
  const auto maxmemory = static_cast<uint64_t>(state.settings().maxmemory);
  const uint64_t ceiling = state.settings().memory_ceiling;
  const uint64_t credit =
      state.settings().ceiling_is_nominal ? 0 : state::credit_bytes(state.data());
  // A node of a sharded cluster has only a part of maxmemory.
  const auto& budget = state.data().budget;
  const bool concerns_node =
      state.data().shard == nullptr || (budget != nullptr && budget->shares.node.limit > ceiling);
  if (concerns_node && ceiling > 0 && !state.settings().tiering && maxmemory + credit > ceiling &&
      std::exchange(told_maxmemory_, maxmemory) != maxmemory) {
    return fmt::format(
        "maxmemory{} ({} MiB) is above the {} MiB that the smallest node can safely hold: it may "
        "run out of memory. Lower maxmemory, or give that node more memory",
        credit > 0 ? " with its memory-credit" : "", (maxmemory + credit) >> 20, ceiling >> 20);
  }
  const MemoryLevel level = state::memory_level(state.data());
  const auto [counted, limit, is_ceiling] = state::fullest_limit(state.data());
  // Only well below the limit, so that data that hover around a threshold do not fill the log.
  const bool relieved = level == MemoryLevel::ok && (limit == 0 || counted < limit / 10 * 7);
  if (level <= told_ && (!relieved || told_ == MemoryLevel::ok)) return {};
  told_ = level;
  if (level == MemoryLevel::ok) return "the data are well below the memory limit again";
  return fmt::format("{}: the data{} take {} MiB of the {} MiB that {} allows. Delete keys, or {}",
                     level == MemoryLevel::full ? "out of memory, writes that add data are refused"
                                                : "memory is nearly full",
                     is_ceiling && state.settings().tiering ? " that must stay in memory" : "",
                     counted >> 20, limit >> 20, is_ceiling ? "the memory ceiling" : "maxmemory",
                     is_ceiling ? "give the smallest node more memory" : "raise maxmemory");
}

}  // namespace coterie::server
