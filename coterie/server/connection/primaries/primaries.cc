// See primaries.h.
#include "coterie/server/connection/primaries/primaries.h"

#include <algorithm>
#include <utility>

namespace coterie::server {

namespace {

constexpr Duration primaries_update_interval = milliseconds(100);

}  // namespace

const Primaries::Candidate* Primaries::find(NodeId node) const {
  const auto found = std::find_if(candidates_.begin(), candidates_.end(),
                                  [node](const Candidate& one) { return one.node == node; });
  return found == candidates_.end() ? nullptr : &*found;
}

// Nodes that agree on who is up and who leads make the same choice.
NodeId Primaries::choose(const state::GroupRecord& group, NodeId leader) const {
  const auto takes_clients = [this](NodeId node) {
    const Candidate* candidate = find(node);
    return candidate != nullptr && !candidate->draining;
  };
  if (!group.nodes.empty() && takes_clients(group.nodes.front())) return group.nodes.front();
  if (takes_clients(leader)) return leader;
  for (const NodeId node : group.nodes) {
    if (takes_clients(node)) return node;
  }
  for (const Candidate& candidate : candidates_) {
    if (!candidate.draining) return candidate.node;
  }
  return candidates_.front().node;
}

void Primaries::update(const state::ShardMap& map, std::vector<Candidate> candidates,
                       const LeaderOf& leader_of, NodeId self, Instant now) {
  self_ = self;
  updated_at_ = now;
  candidates_ = std::move(candidates);
  any_group_is_led_ = false;
  groups_here_.clear();
  std::vector<NodeId> chosen;
  chosen.reserve(map.groups.size());
  for (const state::GroupRecord& group : map.groups) {
    const NodeId leader = leader_of(group.id);
    if (leader) any_group_is_led_ = true;
    chosen.push_back(choose(group, leader));
    of_groups_[group.id] = chosen.back();
    if (chosen.back() == self && !group.slots.empty()) groups_here_.push_back(group.id);
  }
  if (map.version == version_ && chosen == chosen_) return;
  version_ = map.version;
  chosen_ = std::move(chosen);
  slots_.resize(state::slots);
  for (size_t i = 0; i < map.groups.size(); ++i) {
    for (const state::SlotRange& range : map.groups[i].slots) {
      for (unsigned slot = range.first; slot <= range.last && slot < state::slots; ++slot) {
        if (std::exchange(slots_[slot].primary, chosen_[i]) == self)
          slots_[slot].served_until = now + grace;
      }
    }
  }
}

bool Primaries::is_due(const state::ShardMap& map, Instant now) const {
  return map.version != version_ || now - updated_at_ >= primaries_update_interval;
}

NodeId Primaries::primary_of(GroupId group) const {
  const auto found = of_groups_.find(group);
  return found != of_groups_.end() ? found->second : NodeId();
}

state::SlotRanges Primaries::slots_at(NodeId node) const {
  state::SlotSet shown;
  for (size_t slot = 0; slot < slots_.size(); ++slot) shown[slot] = slots_[slot].primary == node;
  return state::ranges_of(shown);
}

const Primaries::Candidate* Primaries::elsewhere(uint16_t slot, Instant now) const {
  const Slot& shown = slots_[slot];
  return shown.primary == self_ || now < shown.served_until ? nullptr : find(shown.primary);
}

}  // namespace coterie::server
