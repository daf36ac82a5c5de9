// See feature_levels.h.
#include "coterie/server/node/replica/feature_levels.h"

#include <algorithm>

namespace coterie::node {

namespace {
// A wiped node is no member for a moment, unless the context keeps its place (raft/replace_replica.cc).
bool is_or_becomes_member(const raft::Membership& membership, NodeId peer) {
  return membership.find(peer) != nullptr ||
         (membership.context.empty() && !membership.was_removed(peer));
}
}  // namespace

bool FeatureLevels::heard(NodeId peer, uint16_t level) {
  announced_[peer] = level;
  if (level < state_.feature_level()) return outdated_.insert(peer).second;
  outdated_.erase(peer);
  return false;
}

uint16_t FeatureLevels::held_at() const {
  uint16_t lowest = 0;
  for (const auto& [node, level] : held_) {
    if (level == 0 || (node != self_ && !is_or_becomes_member(raft_.membership(), node))) continue;
    lowest = lowest == 0 ? level : std::min(lowest, level);
  }
  return lowest;
}

// The node that bootstraps a cluster has heard from all members, but the first leader may not
// have. So a member that has not been heard from is taken to know the bootstrap level.
uint16_t FeatureLevels::known_to_all() const {
  const uint16_t unheard = std::max<uint16_t>(bootstrap_level_, 1);
  uint16_t level = allowed_level(allowed_level(own_, limit_), held_at());
  for (const raft::Member& member : raft_.membership().members) {
    if (member.node == self_) continue;
    const auto known = announced_.find(member.node);
    level = std::min<uint16_t>(level, known == announced_.end() ? unheard : known->second);
  }
  for (const auto& [node, known] : announced_) {
    if (known < level && is_or_becomes_member(raft_.membership(), node)) level = known;
  }
  return std::max({level, std::min(of_cluster_, own_), least_level(own_)});
}

uint16_t FeatureLevels::agreed() const {
  const uint16_t level = state_.feature_level();
  return level >= own_ ? level : std::max(level, known_to_all());
}

uint16_t FeatureLevels::of_next_write() const {
  const uint16_t level = std::max(state_.feature_level(), least_level(own_));
  if (level >= bootstrap_level_) return level;
  return std::max(level, std::min(bootstrap_level_, known_to_all()));
}

// A new cluster raises its level before its first command, so its state is empty until then.
bool FeatureLevels::has_old_data() const {
  return std::max(state_.feature_level(), bootstrap_level_) < least_level(own_) &&
         raft_.last_index();
}

bool FeatureLevels::raise() {
  const uint16_t before = std::max(of_proposals_, state_.feature_level());
  of_proposals_ = std::max(before, known_to_all());
  return of_proposals_ > before;
}

}  // namespace coterie::node
