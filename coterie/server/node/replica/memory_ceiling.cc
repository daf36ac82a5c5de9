// See memory_ceiling.h.
#include "coterie/server/node/replica/memory_ceiling.h"

#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/format/leader_block.h"

namespace coterie::node {

MemoryPlan plan_memory(uint64_t limit_bytes) {
  constexpr uint64_t program_bytes = 64u << 20;  // code, stacks, the allocator's own tables
  constexpr uint64_t buffers_bytes_max = uint64_t{6} << 30;
  const uint64_t usable = limit_bytes - std::min(program_bytes, limit_bytes / 3);
  const uint64_t buffers = std::min(usable / 2, buffers_bytes_max);
  // The data can exist twice, while a snapshot is made or received, and the allocator rounds each
  // piece up by as much as a quarter.
  return {.ceiling = (usable - buffers) / 5 * 2,
          .log = usable / 10,
          .clients = usable / 6,
          .input = usable / 16};
}

std::optional<uint64_t> CeilingProposer::due(const raft::Raft& raft, const state::State& state) {
  if (state.applied() < proposed_at_) return {};
  constexpr uint64_t none = UINT64_MAX;
  const auto or_none = [](uint64_t ceiling) { return ceiling == 0 ? none : ceiling; };
  const uint64_t current = or_none(state.settings().memory_ceiling);
  uint64_t smallest = none;
  for (const raft::Member& member : raft.membership().members) {
    const auto known = ceilings_.find(member.node);
    const bool ignored = !member.voter || (COTERIE_MUTANT("ceiling-of-first-node-only") &&
                                           member.node != ceilings_.begin()->first);
    if (!ignored)
      smallest = std::min(smallest,
                          known == ceilings_.end() ? current : or_none(known->second / divisor_));
  }
  if (smallest != current) return smallest == none ? 0 : smallest;
  settled_for_ = raft.membership_index();
  return {};
}

void CeilingProposer::propose(uint64_t ceiling, Index index, PayloadBuilder& body) {
  proposed_at_ = index;
  state::encode_leader_block(body, state::number::memory_ceiling, ceiling);
}

}  // namespace coterie::node
