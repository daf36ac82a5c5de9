// Whether a group may execute a request by itself, now. All REQUIRE: state.shard != nullptr
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

struct Obstacle {
  Refusal refusal = Refusal::none;
  const GroupTransaction* holder = nullptr;  // for Refusal::locked

  explicit operator bool() const { return refusal != Refusal::none; }
};

Obstacle obstacle_to_keys(const StateData& state, std::span<const std::string_view> keys);
// Only the locks of writers.
Obstacle obstacle_to_reading(const StateData& state, std::span<const std::string_view> keys);
// For a command that reads a view, with its arguments. Without any, it is for all views.
Obstacle obstacle_to_views(const StateData& state, std::span<const std::string_view> args);
// `scripts_complete`: as in RoutedHeader.
Obstacle obstacle_to(const StateData& state, const Scope& scope, bool scripts_complete);

// For a read that does not go through the log: the answer that refuses it, if any.
std::optional<Reply> refuse_misrouted_read(const StateData& state, const CommandTable& table,
                                           const CommandDefinition& command,
                                           const CommandView& request,
                                           std::span<const std::string_view> args);
// Whether a running script may call this here. If not, it is undone and runs as a transaction.
bool script_may_call(const StateData& state, const CommandDefinition& command,
                     std::span<const std::string_view> args);

// As unchanged() in data/transaction.h, for a key that may have come from another group.
bool unchanged_in_group(const StateData& state, const Guard& guard);
// These two also work without state.shard. Below feature level 19, a guard that is in doubt fails.
GuardOutcome judge_guards(const StateData& state, std::span<const Guard> guards);
GuardOutcome judge_guards(const StateData& state, const Payload& guards);  // empty: there are none
// For a handover: the source tells which keys it has lately created, and the target learns it after
// their keys. If it is told nothing, it knows nothing of their past.
Payload encode_recent_creations(const StateData& state);
void note_arrival(StateData& state, const Payload& creations);
// Tells eviction of keys whose commands are executed at another node.
void note_uses(const StateData& state, std::span<const std::string> keys);

Reply refusal_answer(Refusal refusal, std::string_view command = {});
Reply refusal_of_read(const Obstacle& obstacle, std::string_view command = {});

}  // namespace coterie::state
