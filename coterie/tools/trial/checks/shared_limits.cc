// See shared_limits.h.
#include "coterie/tools/trial/checks/shared_limits.h"

#include <fmt/format.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::trial {

std::optional<std::string> wrong_reservations(const state::State& group) {
  const state::StateData& data = group.data();
  if (data.budget == nullptr) return {};
  state::Reservation sum;
  for (const auto& [id, one] : data.shard->reservations) {
    const state::GroupTransaction* holder = data.shard->locks.find(id);
    if (holder == nullptr || holder->stage != state::GroupTransaction::Stage::holding)
      return fmt::format("transaction {} of node {} keeps room without locks", id.number, id.node);
    sum.reserved.add(one.reserved);
    sum.allowed += one.allowed;
  }
  if (sum.reserved == data.budget->reserved && sum.allowed == data.budget->allowed) return {};
  return "the reserved room is not the sum of the reservations";
}

std::optional<std::string> unsettled_limits(const std::vector<const state::State*>& groups) {
  uint64_t used = 0;
  for (const state::State* group : groups)
    used += group->data().budget != nullptr ? state::counted_bytes(group->data()) : 0;
  for (const state::State* group : groups) {
    const state::StateData& data = group->data();
    const auto limit = static_cast<uint64_t>(data.settings.maxmemory);
    if (data.budget == nullptr || limit == 0) continue;
    if (used > limit && state::evictable_keys(data) > 0)
      return fmt::format(
          "the groups stay at {} bytes, although maxmemory is {} and keys could be evicted", used,
          limit);
    const uint64_t believed = state::counted_bytes(data) + data.budget->shares.memory.elsewhere;
    if ((believed > limit) != (used > limit))
      return fmt::format("group {} believes that {} of {} bytes are used, but {} are",
                         data.shard->group, believed, limit, used);
  }
  return {};
}

}  // namespace coterie::trial
