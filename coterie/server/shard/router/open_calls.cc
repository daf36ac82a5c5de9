// See open_calls.h.
#include "coterie/server/shard/router/open_calls.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::shard {

void OpenCalls::add(GroupId group, CallId call) {
  const auto at = std::ranges::lower_bound(calls_, group, {}, &Call::group);
  COTERIE_ASSERT(at == calls_.end() || at->group != group);
  calls_.insert(at, {group, call});
}

void OpenCalls::answered(GroupId group) {
  const auto at = std::ranges::lower_bound(calls_, group, {}, &Call::group);
  COTERIE_ASSERT(at != calls_.end() && at->group == group);
  calls_.erase(at);
}

bool OpenCalls::has(GroupId group) const {
  return std::ranges::binary_search(calls_, group, {}, &Call::group);
}

std::shared_ptr<const bool> OpenCalls::token() {
  if (wanted_ == nullptr) wanted_ = std::make_shared<bool>(true);
  return wanted_;
}

void OpenCalls::abandon() {
  if (wanted_ != nullptr) *std::exchange(wanted_, nullptr) = false;
  for (const Call& call : std::exchange(calls_, {})) {
    if (!routing_.coordinator.is_closed()) routing_.groups.cancel(call.id);
  }
}

}  // namespace coterie::shard
