// See announcers.h.
#include "coterie/server/connection/primaries/announcers.h"

#include <fmt/format.h>

#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

std::string Announcers::claim(GroupId group, NodeId node) {
  return fmt::format("{} {}", group, node);
}

void Announcers::take_claim(GroupId from, std::string_view message) {
  const auto number = state::parse_integer(message.substr(message.find(' ') + 1));
  const NodeId node(static_cast<uint64_t>(number.value_or(0)));
  if (message == claim(from, node)) claimants_[from] = node;
}

NodeId Announcers::announcer_of(GroupId group, const Primaries& primaries) const {
  const auto found = claimants_.find(group);
  return found != claimants_.end() && primaries.is_up(found->second) ? found->second
                                                                     : primaries.primary_of(group);
}

std::vector<GroupId> Announcers::take_due(const Primaries& primaries, NodeId self, Instant now) {
  std::erase_if(unclaimed_since_,
                [&](const auto& one) { return primaries.primary_of(one.first) != self; });
  std::vector<GroupId> due;
  for (const GroupId group : primaries.groups_here()) {
    if (const auto found = claimants_.find(group);
        found != claimants_.end() && found->second == self)
      continue;
    Instant& since = unclaimed_since_.try_emplace(group, now).first->second;
    if (now - since < claim_interval) continue;
    since = now;
    due.push_back(group);
  }
  return due;
}

}  // namespace coterie::server
