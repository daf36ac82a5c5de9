// See speculation_copies.h.
#include "coterie/server/state/sharding/speculation_copies.h"

namespace coterie::state {

bool holds_locks(const StateData& state, const TransactionId& id, uint32_t locks) {
  const GroupTransaction* holder = state.shard != nullptr ? state.shard->locks.find(id) : nullptr;
  return holder != nullptr && holder->stage == GroupTransaction::Stage::holding &&
         holder->granted >= locks;
}

std::optional<Keyspace> SpeculationCopies::take(const Speculate& request) {
  const auto found = copies_.extract(request.id);
  if (!found || found.mapped().name != request.continues) return std::nullopt;
  // A key that was locked later may have changed since the copy was made.
  if (found.mapped().locks != request.locks) return std::nullopt;
  return std::move(found.mapped().keys);
}

void SpeculationCopies::keep(const Speculate& request, const Keyspace& keys) {
  copies_.erase(request.id);
  if (copies_.size() < copies_max)
    copies_.emplace(request.id, Copy{request.keep_as, request.locks, keys});
}

void SpeculationCopies::drop_ended(const StateData& state) {
  std::erase_if(copies_, [&](const auto& one) { return !holds_locks(state, one.first, 0); });
}

}  // namespace coterie::state
