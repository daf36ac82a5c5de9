// See successor_vote.h.
#include "coterie/server/node/replica/successor_vote.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"

namespace coterie::node {

bool successor_needs_own_vote(const raft::Raft& raft) {
  if (!raft.hands_over() || COTERIE_MUTANT("shard-leader-outruns-successor")) return false;
  const auto others = std::ranges::count_if(raft.progress(), [](const auto& one) {
    return one.second.member.voter && one.second.recently_active && !one.second.damaged;
  });
  return std::cmp_less(others, raft.membership().majority());
}

}  // namespace coterie::node
