// See transaction_run.h: the room that an attempt gets with its locks (rehearsal/known_room.h).
#include "coterie/server/shard/router/transaction_run.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::shard {

// False: the attempt has ended.
bool TransactionRun::take_offers(const Attempt::LockResult& result) {
  for (const auto& [group, locked] : result.granted) {
    const auto offer = state::decode_answer<state::RoomOffer>(locked.room);
    if (!offer) continue;
    if (offer->outcome == state::RoomOffer::Outcome::granted) {
      known_.room.take(group, *offer);
      continue;
    }
    obstacle_ = group;
    if (offer->outcome == state::RoomOffer::Outcome::refused) {
      fail(reply_error(state::out_of_memory_error(control_state())), true);
    } else {
      restart_for_room({.survey = true});
    }
    return false;
  }
  return true;
}

// Without locks meanwhile, since they may be in the way of eviction.
void TransactionRun::restart_for_room(const RoomNeed& need) {
  restart();
  const Duration pause =
      known_.room.surveyed ? Routing::backoff(known_.room.raises / 4) : Duration();
  known_.room.raise_to(need);
  if (!need.survey) return;
  stage_ = Stage::probing;
  stage_ends_at_ = Instant::never();
  uint64_t bytes = 0;
  for (const auto& [group, use] : known_.room.reserve) bytes += static_cast<uint64_t>(use.bytes);
  routing_.surveyor.survey(plan_.deadline, bytes,
                           guarded([this, pause](const Reply& /*reply*/) { restart(pause); }));
}

}  // namespace coterie::shard
