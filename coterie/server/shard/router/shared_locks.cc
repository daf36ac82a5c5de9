// See shared_locks.h.
#include "coterie/server/shard/router/shared_locks.h"

#include <utility>

namespace coterie::shard {

SharedLocks::SharedLocks(Routing& routing, std::map<GroupId, state::Lock> locks,
                         std::function<void(bool)> done)
    : routing_(routing), missing_(std::move(locks)), done_(std::move(done)) {
  lock_next();
}

void SharedLocks::lock_next() {
  std::map<GroupId, state::Lock> one;
  auto& [group, lock] = *one.insert(missing_.extract(missing_.begin())).position;
  lock.shared = true;
  attempts_.push_back(
      std::make_unique<Attempt>(routing_.coordinator, group, routing_.options.patience));
  attempts_.back()->lock(
      std::move(one), Waiting::in_order, [this](const Attempt::LockResult& result) {
        const bool granted = result.outcome == state::Locked::Outcome::granted;
        granted && !missing_.empty() ? lock_next() : std::exchange(done_, nullptr)(granted);
      });
}

}  // namespace coterie::shard
