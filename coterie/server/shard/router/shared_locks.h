// Keeps writers away from the keys of a read that they have overtaken too often (read_driver.h). The read is
// validated all the same, so these locks need no decision. Each is a transaction of its own group, which
// can release it without asking another.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

// Destroying it releases the locks.
class SharedLocks {
 public:
  // Waits for the groups in ascending order. `done` is told in a later call whether all have granted
  // their locks, and may destroy this object. REQUIRES: !locks.empty()
  SharedLocks(Routing& routing, std::map<GroupId, state::Lock> locks,
              std::function<void(bool)> done);

 private:
  void lock_next();

  Routing& routing_;
  std::map<GroupId, state::Lock> missing_;
  std::function<void(bool)> done_;
  std::vector<std::unique_ptr<Attempt>> attempts_;
};

}  // namespace coterie::shard
