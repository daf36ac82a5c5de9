// See pop_terms.h.
#include "coterie/server/state/sharding/pop_terms.h"

#include <algorithm>
#include <string_view>
#include <vector>

namespace coterie::state {

namespace {

// The other groups release their locks only after this one has ended the transaction.
bool are_locks_held(const StateData& state, const PopTerms& terms) {
  const GroupTransaction* known = state.shard->locks.find(terms.locks);
  return known != nullptr && known->is_home && known->stage == GroupTransaction::Stage::holding;
}

// An element that is reserved for a waiter could make the command wait. And a key that has expired by the
// time of another group may never have been there together with that group's absent keys.
bool has_free_element(const StateData& state, uint8_t db, std::span<const std::string_view> keys,
                      int64_t time_ms) {
  for (const std::string_view key : keys) {
    const KeyPlace place(key);
    if (state.keyspace.find(db, place, state.now_ms) == nullptr) continue;
    return state.keyspace.find(db, place, time_ms) != nullptr &&
           state.waiters.reserved(db, key) == 0;
  }
  return false;
}

}  // namespace

Obstacle obstacle_to_pop(const StateData& state, const CommandDefinition& command, uint8_t db,
                         const Scope& scope, const PopTerms& terms) {
  if (state.predates(Old::backlog_pops) || command.split != Split::first_pop || db >= databases ||
      terms.keys > scope.keys.size())
    return {Refusal::spans};
  if (!terms.absent.empty() && !are_locks_held(state, terms)) return {Refusal::spans};
  std::vector<std::string_view> own;
  for (uint32_t i = 0; i < terms.keys; ++i) {
    if (!std::ranges::binary_search(terms.absent, i)) own.push_back(scope.keys[i]);
  }
  if (const Obstacle obstacle = obstacle_to_keys(state, own)) return obstacle;
  return {has_free_element(state, db, own, terms.time_ms) ? Refusal::none : Refusal::drained};
}

}  // namespace coterie::state
