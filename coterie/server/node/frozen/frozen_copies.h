// The registry of one replica's frozen copies. A copy keeps the old version of each key that changes, so
// whoever keeps one beyond a turn registers it here, with the way to drop it. The registry alone decides
// which copies slow entries down, and which are dropped when memory is short.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "coterie/server/node/frozen/apply_pace.h"

namespace coterie::node {

class FrozenCopies {
 public:
  enum class Use : uint8_t {
    snapshot,
    backup,
    digest,
    view,
    speculation,
    script,
    search,
    follower,
    rdb_file,
    slot_move
  };
  enum class Shortage : uint8_t {
    between_entries,
    within_entry,  // a request that has begun needs the memory
  };

  // Stands for one copy, or for all that one part of the replica keeps, for as long as it is held.
  struct Registration {
    Use use;
    std::function<void()> drop;  // may release the handle
    ApplyPace::Handle pace;      // null: entries do not wait for this use
  };
  using Handle = std::shared_ptr<const Registration>;

  Handle add(Use use, std::function<void()> drop);
  void relieve(Shortage shortage);

  ApplyPace& pace() { return pace_; }
  const ApplyPace& pace() const { return pace_; }

 private:
  std::vector<std::weak_ptr<const Registration>> all_;
  ApplyPace pace_;
};

}  // namespace coterie::node
