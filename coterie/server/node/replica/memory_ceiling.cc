// See memory_ceiling.h.
#include "coterie/server/node/replica/memory_ceiling.h"

#include <algorithm>

#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/format/leader_block.h"

namespace coterie::node {

namespace {
bool bounds_the_data(const raft::Member& member) {
  return (member.voter || member.standby) && !member.witness;
}
}  // namespace

uint64_t NodeCeiling::at_level(uint16_t feature_level) const {
  if (percent == 0 || !level_has(feature_level, Feature::true_estimate)) return cautious;
  return cautious / 100 * percent + cautious % 100 * percent / 100;
}

MemoryPlan plan_memory(uint64_t limit_bytes) {
  constexpr uint64_t program_bytes = 64u << 20;  // code, stacks, the allocator's own tables
  constexpr uint64_t usual_buffers_bytes = 168u << 20;
  constexpr uint64_t buffers_bytes_max = uint64_t{6} << 30;
  const uint64_t usable = limit_bytes - std::min(program_bytes, limit_bytes / 3);
  const uint64_t buffers = std::min(usable / 2, buffers_bytes_max);
  const uint64_t cautious = (usable - buffers) / 5 * 2;
  // What is left is for the error of the estimate, for fragmentation and for the buffers.
  const uint64_t left = std::clamp(usable / 8 + usual_buffers_bytes, usable / 5, usable / 5 * 2);
  const NodeCeiling announced{
      cautious, static_cast<uint16_t>((usable - left) / std::max<uint64_t>(cautious / 100, 1))};
  return {.announced = announced,
          .ceiling = announced.at_level(feature_level_known),
          // A request is in memory several times on its way to the state.
          .request = state::working_bytes(cautious, first_level_of(Feature::memory_limits)),
          .log = usable / 32,
          .clients = usable / 6,
          .input = usable / 16};
}

uint64_t CeilingProposer::ceiling_of(const Heard& heard, uint16_t feature_level) const {
  return level_has(feature_level, Feature::memory_by_need)
             ? heard.whole.at_level(feature_level)
             : heard.part.at_level(feature_level) / divisor_;
}

std::optional<uint64_t> CeilingProposer::due(const raft::Raft& raft, const state::State& state,
                                             uint16_t feature_level) {
  if (state.applied() < proposed_at_) return {};
  constexpr uint64_t none = UINT64_MAX;
  const auto or_none = [](uint64_t ceiling) { return ceiling == 0 ? none : ceiling; };
  const uint64_t current = or_none(state.settings().memory_ceiling);
  uint64_t smallest = none;
  for (const raft::Member& member : raft.membership().members) {
    const auto known = ceilings_.find(member.node);
    const bool ignored = !bounds_the_data(member);
    if (!ignored)
      smallest = std::min(smallest, known == ceilings_.end()
                                        ? current
                                        : or_none(ceiling_of(known->second, feature_level)));
  }
  if (smallest != current) return smallest == none ? 0 : smallest;
  settled_for_ = raft.membership_index();
  return {};
}

void CeilingProposer::heard_tiering(NodeId node, bool on) {
  const auto [known, is_new] = tiering_.try_emplace(node, on);
  if (is_new || std::exchange(known->second, on) != on) settled_for_.reset();
}

bool CeilingProposer::is_tiering_wrong(const raft::Raft& raft, const state::State& state) const {
  const bool current = state.settings().tiering;
  bool all = true, any = false;
  for (const raft::Member& member : raft.membership().members) {
    if (!bounds_the_data(member)) continue;
    const auto known = tiering_.find(member.node);
    const bool wants = known == tiering_.end() ? current : known->second;
    all &= wants;
    any |= wants;
  }
  const bool lasts = current && state.has(Feature::lasting_tiering);
  const bool wanted = lasts ? any : all;
  return state.applied() >= proposed_at_ && wanted != current;
}

void CeilingProposer::propose_tiering(bool on, Index index, PayloadBuilder& body) {
  proposed_at_ = index;
  state::encode_leader_block(body, state::number::tiering, on ? 1 : 0);
}

void CeilingProposer::propose(uint64_t ceiling, Index index, PayloadBuilder& body) {
  proposed_at_ = index;
  state::encode_leader_block(body, state::number::memory_ceiling, ceiling);
}

}  // namespace coterie::node
