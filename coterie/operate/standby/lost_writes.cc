// See lost_writes.h.
#include "coterie/operate/standby/lost_writes.h"

#include "coterie/operate/standby/differences.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::standby {

void each_lost_write(const Groups& old_primary, const Groups& promoted,
                     const state::Promotion& promotion,
                     const std::function<void(const LostWrite&)>& visit) {
  const state::FollowedCopy old = frozen_copy_of(old_primary), current = frozen_copy_of(promoted);
  const int64_t now_ms = promoted.at(state::control_group).now_ms();
  const Revision floor = promotion.position.revision;
  const auto& revisions = promotion.position.group_revisions;
  for (const auto& [group, own] : old_primary) {
    const Revision seen = revisions.contains(group) ? revisions.at(group) : Revision();
    each_key(own.data().keyspace, [&](uint8_t db, const state::Record& was) {
      if (was.expired(now_ms) || find_key(*old, db, was.key()) == nullptr) return;
      const state::Record* now = find_key(*current, db, was.key());
      if (now != nullptr && now->deadline_ms() == was.deadline_ms() &&
          now->value.digest() == was.value.digest())
        return;
      const bool is_untouched = now != nullptr && now->revision <= floor;
      if (is_untouched || was.revision > seen)
        visit({db, was.key(), false, now != nullptr && !is_untouched});
    });
  }
  for (const auto& [group, own] : promoted) {
    each_key(own.data().keyspace, [&](uint8_t db, const state::Record& now) {
      if (now.revision <= floor && !now.expired(now_ms) &&
          find_key(*current, db, now.key()) != nullptr && find_key(*old, db, now.key()) == nullptr)
        visit({db, now.key(), true});
    });
  }
}

}  // namespace coterie::standby
