// See admission.h.
#include "coterie/server/state/sharding/admission.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/script/characters.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/sharding/group_probe.h"

namespace coterie::state {

namespace {

// A client may have been told already that the view is open or closed. VIEW OPEN locks all names, because it
// has no id yet. So do other transactions, which need not hold up the readers of an open view.
Obstacle obstacle_to_view(const StateData& state, std::string_view id) {
  const LockName name = lock_of_name(lock_name_of_view(id));
  const GroupTransaction* writer = state.shard->locks.writer_of(name);
  if (writer == nullptr ||
      (find_view(state, id) != nullptr && !std::ranges::binary_search(writer->locks.names, name)))
    return {};
  return {Refusal::locked, writer};
}

}  // namespace

Obstacle obstacle_to_views(const StateData& state, std::span<const std::string_view> args) {
  if (!state.shard->locks.holds_any()) return {};
  if (!args.empty()) return obstacle_to_view(state, args[0]);
  for (size_t i = 0; state.views != nullptr && i < state.views->all.size(); ++i) {
    if (const Obstacle obstacle = obstacle_to_view(state, state.views->all[i].id)) return obstacle;
  }
  return obstacle_to_view(state, "");
}

Obstacle obstacle_to_keys(const StateData& state, std::span<const std::string_view> keys) {
  const ShardState& shard = *state.shard;
  Obstacle obstacle;
  for (const std::string_view key : keys) {
    if (!shard.owned[state.keyspace.slot_of(key)]) return {Refusal::moved};
    if (obstacle || !shard.locks.holds_any()) continue;
    if (const GroupTransaction* holder =
            shard.locks.holder_of(lock_of_key(state.keyspace, KeyPlace(key))))
      obstacle = {Refusal::locked, holder};
  }
  return obstacle;
}

Obstacle obstacle_to_reading(const StateData& state, std::span<const std::string_view> keys) {
  const LockTable& locks = state.shard->locks;
  if (!locks.holds_any()) return {};
  for (const std::string_view key : keys) {
    if (const GroupTransaction* writer =
            locks.writer_of(lock_of_key(state.keyspace, KeyPlace(key))))
      return {Refusal::locked, writer};
  }
  return {};
}

Obstacle obstacle_to(const StateData& state, const Scope& scope, bool scripts_complete) {
  const ShardState& shard = *state.shard;
  if (scope.needs_transaction) return {Refusal::spans};
  if (scope.control && shard.map == nullptr) return {Refusal::moved};
  if (scope.cursor_slot && !shard.owned[*scope.cursor_slot]) return {Refusal::moved};
  if (const Obstacle obstacle = obstacle_to_keys(state, scope.keys)) return obstacle;
  if (scripts_complete || shard.map != nullptr) return {};
  for (const std::string_view digest : scope.digests) {
    if (state.scripts.find(digest) == nullptr &&
        state.scripts.find(script::lower_case(digest)) == nullptr)
      return {Refusal::needs_script};
  }
  return {};
}

std::optional<Reply> refuse_misrouted_read(const StateData& state, const CommandTable& table,
                                           const CommandDefinition& command,
                                           const CommandView& request,
                                           std::span<const std::string_view> args) {
  if (command.number == number::speculate || command.number == number::budget_report ||
      command.number == number::read_part || command.number == number::speculate_on_copy ||
      command.number == probe_group_number)
    return std::nullopt;
  Scope scope;
  scope.assign(table, command, args);
  Obstacle obstacle = obstacle_to(state, scope, false);
  // A script would meet a reader's lock at its first call.
  if (obstacle.refusal == Refusal::locked && command.reach != Reach::script)
    obstacle = obstacle_to_reading(state, scope.keys);
  if (!obstacle && command.has(trait_of_views)) obstacle = obstacle_to_views(state, args);
  Refusal& refusal = obstacle.refusal;
  if (refusal == Refusal::locked && command.number == number::key_usage) return std::nullopt;
  if (state.shard->map == nullptr)
    return refusal == Refusal::none ? std::nullopt : std::optional(refusal_of_read(obstacle));
  // Only a WATCH needs the revisions of the keys' owner. Nodes of 0.5 catch up with any key.
  const bool catches_up =
      command.number == number::revisions &&
      (std::ranges::equal(args, catch_up_keys) || !state.has(Feature::exact_watches));
  if (catches_up && refusal == Refusal::moved) return std::nullopt;
  // A node that does not know of the shards yet has not kept the request, so it gets it back.
  if (command.reach == Reach::script || scope.unsupported != nullptr) refusal = Refusal::spans;
  if (refusal == Refusal::none) return std::nullopt;
  return refusal_of_read(obstacle, request.bytes());
}

bool script_may_call(const StateData& state, const CommandDefinition& command,
                     std::span<const std::string_view> args) {
  if (is_publication(command) && state.shard->keeps_names) return true;
  if (command.reach == Reach::control) return state.shard->map != nullptr;
  if (command.reach != Reach::keys || looks_keys_up(command, args)) return false;
  std::vector<std::string_view> keys;
  add_named_keys(command, args, keys);
  return !obstacle_to_keys(state, keys);
}

bool unchanged_in_group(const StateData& state, const Guard& guard) {
  if (state.shard == nullptr || state.has(Feature::exact_watches)) return unchanged(state, guard);
  const bool was_absent = guard.seen == 0 || (guard.seen & seen_absent) != 0;
  if (was_absent && Revision(guard.seen & ~seen_absent) < state.shard->slots_arrived) return false;
  return unchanged(state, guard);
}

GuardOutcome judge_guards(const StateData& state, std::span<const Guard> guards) {
  const Revision arrived = state.shard != nullptr ? state.shard->slots_arrived : Revision();
  GuardOutcome verdict = GuardOutcome::holds;
  for (const Guard& guard : guards) {
    if (unchanged_in_group(state, guard)) continue;
    if (!state.has(Feature::exact_watches) || changed(state, guard, arrived))
      return GuardOutcome::fails;
    verdict = GuardOutcome::in_doubt;
  }
  return verdict;
}

GuardOutcome judge_guards(const StateData& state, const Payload& guards) {
  if (guards.empty()) return GuardOutcome::holds;
  const auto decoded = decode_guards(guards.view());
  return decoded ? judge_guards(state, *decoded) : GuardOutcome::fails;
}

Payload encode_recent_creations(const StateData& state) {
  return state.has(Feature::exact_watches) ? to_wire(state.creations.recent()) : Payload();
}

void note_arrival(StateData& state, const Payload& creations) {
  shard_for_write(state).slots_arrived = state.revision = state.revision.next();
  if (!state.has(Feature::exact_watches)) return;
  const Result<RecentCreations> told = from_wire<RecentCreations>(creations);
  state.creations.adopt(told ? *told : RecentCreations{state.revision});
}

void note_uses(const StateData& state, std::span<const std::string> keys) {
  if (state.activity == nullptr || !state.activity->touches()) return;
  for (uint8_t db = 0; db < databases; ++db) {
    if (state.keyspace.records(db) == 0) continue;
    for (const std::string& key : keys) {
      if (const Record* record = state.keyspace.find(db, KeyPlace(key), state.now_ms))
        state.activity->used(db, key, record->usage, state.settings);
    }
  }
}

Reply refusal_answer(Refusal refusal, std::string_view command) {
  return encode_answer(RoutedOutcome{.refusal = refusal, .command = Payload::copy_of(command)});
}

Reply refusal_of_read(const Obstacle& obstacle, std::string_view command) {
  RoutedOutcome outcome{.refusal = obstacle.refusal, .command = Payload::copy_of(command)};
  if (const GroupTransaction* holder = obstacle.holder)
    outcome.holder = hash_of_attempt(holder->id);
  return encode_answer(outcome);
}

}  // namespace coterie::state
