// See memory_ceiling.h.
#include "coterie/server/node/replica/memory_ceiling.h"

#include <algorithm>

#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/format/leader_section.h"

namespace coterie::node {

namespace {
bool bounds_the_data(const raft::Member& member) {
  return (member.voter || member.standby) && !member.witness;
}
}  // namespace

std::optional<uint64_t> CeilingProposer::due(const raft::Raft& raft, const state::State& state) {
  if (state.applied() < proposed_at_) return {};
  constexpr uint64_t none = UINT64_MAX;
  const auto or_none = [](uint64_t ceiling) { return ceiling == 0 ? none : ceiling; };
  const uint64_t current = or_none(state.settings().memory_ceiling);
  uint64_t smallest = none;
  for (const raft::Member& member : raft.membership().members) {
    const auto known = ceilings_.find(member.node);
    const bool ignored = !bounds_the_data(member);
    if (!ignored)
      smallest = std::min(smallest, known == ceilings_.end() ? current : or_none(known->second));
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
  const bool wanted = (current ? any : all) || state::borrows_disks(state.data());
  return state.applied() >= proposed_at_ && wanted != current;
}

void CeilingProposer::propose_tiering(bool on, Index index, PayloadBuilder& body) {
  proposed_at_ = index;
  state::encode_leader_section(body, state::number::tiering, on ? 1 : 0);
}

void CeilingProposer::propose(uint64_t ceiling, Index index, PayloadBuilder& body) {
  proposed_at_ = index;
  state::encode_leader_section(body, state::number::memory_ceiling, ceiling);
}

}  // namespace coterie::node
