// See edit_check.h.
#include "coterie/tools/trial/shards/bare/edit_check.h"

namespace coterie::trial {

namespace {

std::bitset<state::slots> slots_with_keys(const state::Keyspace& keyspace) {
  std::bitset<state::slots> used;
  for (uint8_t db = 0; db < state::databases; ++db) {
    for (uint64_t rank = 0; rank < keyspace.records(db); ++rank)
      used.set(keyspace.slot_of(keyspace.at_rank(db, rank)->key()));
  }
  return used;
}

}  // namespace

EditCheck::EditCheck(const state::Keyspace& keyspace) : slots_(slots_with_keys(keyspace)) {}

std::optional<std::string> EditCheck::follow(const state::Keyspace& keyspace, Random& random) {
  for (sender_.begin_iteration(keyspace, true); !sender_.iteration_ended();) {
    if (!receiver_.take(sender_.next(size_t{64} << random.below(8)).view(), 0))
      return "an edit of a key is malformed";
  }
  if (receiver_.digest() == sender_.digest()) return {};
  return "the edits of the keys lead to other values than the keys have";
}

}  // namespace coterie::trial
