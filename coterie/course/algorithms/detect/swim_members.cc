// See swim_members.h.
#include "coterie/course/algorithms/detect/swim_members.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::detect {

const char* standing_name(Standing standing) {
  static constexpr const char* names[] = {"alive", "suspect", "dead"};
  return names[static_cast<size_t>(standing)];
}

bool overrides(const Claim& claim, const Claim& known) {
  if (claim.incarnation != known.incarnation) return claim.incarnation > known.incarnation;
  return claim.standing > known.standing;
}

SwimMembers::SwimMembers(NodeId self, uint32_t incarnation, const std::vector<NodeId>& others,
                         size_t size_max)
    : self_(self), size_max_(size_max) {
  claims_.reserve(others.size() + 1);
  for (const NodeId member : others) {
    if (member != self) claims_.push_back({member, 0, Standing::alive});
  }
  claims_.push_back({self, incarnation, Standing::alive});
  std::sort(claims_.begin(), claims_.end(),
            [](const Claim& a, const Claim& b) { return a.member < b.member; });
  COTERIE_ASSERT(claims_.size() <= size_max);
  others_.reserve(claims_.size() - 1);
  for (const Claim& claim : claims_) {
    if (claim.member != self) others_.push_back(claim.member);
  }
  next_ = others_.size();
}

// Where it is, or belongs. Nodes are mostly numbered without gaps: then that is known without a
// search.
size_t SwimMembers::place(NodeId member) const {
  const uint64_t guess = member.value - claims_.front().member.value;
  if (guess < claims_.size() && claims_[guess].member == member) return guess;
  const auto found =
      std::lower_bound(claims_.begin(), claims_.end(), member,
                       [](const Claim& claim, NodeId id) { return claim.member < id; });
  return static_cast<size_t>(found - claims_.begin());
}

const Claim* SwimMembers::find(NodeId member) const {
  const size_t at = place(member);
  return at < claims_.size() && claims_[at].member == member ? &claims_[at] : nullptr;
}

bool SwimMembers::learn(const Claim& claim, Random& random) {
  const bool known = find(claim.member) != nullptr;
  if (!known && claims_.size() >= size_max_ && !make_room(claim, random)) return false;
  const size_t at = place(claim.member);
  if (known && !overrides(claim, claims_[at])) return false;
  const bool was_other = known && claims_[at].standing != Standing::dead;
  const bool is_other = claim.standing != Standing::dead;
  if (known) {
    claims_[at] = claim;
  } else {
    claims_.insert(claims_.begin() + static_cast<ptrdiff_t>(at), claim);
  }
  if (claim.member == self_) return true;
  if (is_other && !was_other) add_other(claim.member, random);
  if (!is_other && was_other) remove_other(claim.member);
  return true;
}

bool SwimMembers::make_room(const Claim& stranger, Random& random) {
  if (stranger.standing == Standing::dead) return false;
  if (dead() == 0) {
    COTERIE_COVERAGE_MARK("a swim group has no room for one more");
    return false;
  }
  claims_.erase(claims_.begin() + static_cast<ptrdiff_t>(place(any_dead(random))));
  return true;
}

// At a random place, so that new members are not all probed at the same time by everybody.
void SwimMembers::add_other(NodeId member, Random& random) {
  const size_t at = random.below(others_.size() + 1);
  others_.insert(others_.begin() + static_cast<ptrdiff_t>(at), member);
  if (at < next_) next_ += 1;
}

void SwimMembers::remove_other(NodeId member) {
  const auto found = std::find(others_.begin(), others_.end(), member);
  if (static_cast<size_t>(found - others_.begin()) < next_) next_ -= 1;
  others_.erase(found);
}

NodeId SwimMembers::any(Random& random) const { return others_[random.below(others_.size())]; }

NodeId SwimMembers::next(Random& random) {
  COTERIE_ASSERT(!others_.empty());
  if (next_ >= others_.size()) {
    for (size_t i = others_.size() - 1; i > 0; --i) {
      std::swap(others_[i], others_[random.below(i + 1)]);
    }
    next_ = 0;
  }
  return others_[next_++];
}

NodeId SwimMembers::any_dead(Random& random) const {
  uint64_t left = random.below(dead());
  for (const Claim& claim : claims_) {
    if (claim.standing == Standing::dead && left-- == 0) return claim.member;
  }
  return {};
}

std::vector<NodeId> SwimMembers::pick(size_t count, NodeId but, Random& random) const {
  const bool without = std::find(others_.begin(), others_.end(), but) != others_.end();
  const size_t there = others_.size() - (without ? 1 : 0);
  count = std::min(count, there);
  std::vector<NodeId> picked;
  // With few helpers wanted a second draw is rare; with all of them it ends as well, and is short.
  while (picked.size() < count) {
    const NodeId member = any(random);
    const bool taken = std::find(picked.begin(), picked.end(), member) != picked.end();
    if (member != but && !taken) picked.push_back(member);
  }
  return picked;
}

void SwimGossip::add(NodeId member) {
  if (told_.empty()) told_.resize(1);
  for (std::vector<NodeId>& some : told_) size_ -= std::erase(some, member);
  told_[0].push_back(member);
  size_ += 1;
}

void SwimGossip::take(size_t count, uint32_t times, const SwimMembers& members,
                      std::vector<Claim>& out) {
  COTERIE_ASSERT(times > 0);
  if (size_ == 0) return;
  for (; told_.size() > times; told_.pop_back()) size_ -= told_.back().size();
  told_.resize(times);
  // All that was told less than `level` times is taken, and `left` of the next.
  size_t level = 0;
  size_t left = count;
  while (level < times && told_[level].size() <= left) left -= told_[level++].size();
  // From above, so that what moves up is not met again.
  for (size_t i = std::min<size_t>(level, times - 1) + 1; i-- > 0;) {
    std::vector<NodeId>& some = told_[i];
    for (size_t n = i == level ? left : some.size(); n > 0; --n) {
      if (const Claim* claim = members.find(some.back())) out.push_back(*claim);
      if (i + 1 < times) {
        told_[i + 1].push_back(some.back());
      } else {
        size_ -= 1;
      }
      some.pop_back();
    }
  }
}

}  // namespace coterie::detect
