// See witness.h.
#include "coterie/server/node/replica/witness.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::node {

namespace {

constexpr std::string_view stand_in_for_snapshot = "W";

state::StateData only_rules(const state::State& state) {
  const state::StateData& from = state.data();
  state::StateData rules;
  rules.feature_level = std::max(from.feature_level, first_level_of(Feature::baseline));
  rules.creations.begin(rules.revision);
  rules.users = from.users;
  rules.user_limits = from.user_limits;
  rules.settings = from.settings;
  rules.settings.raise_to(rules.feature_level);
  rules.settings.time_resets = {};
  rules.settings.tiering = false;
  if (state::shard_map(from) != nullptr) {
    rules.shard = std::make_shared<state::ShardState>();
    rules.shard->group = from.shard->group;
    rules.shard->map = from.shard->map;
  }
  return rules;
}

state::State rules_at(const state::State& source, Index index, Term term, int64_t now_ms) {
  state::StateData data = only_rules(source);
  data.applied = index;
  data.applied_term = term;
  data.now_ms = now_ms;
  return state::State(std::move(data));
}

Payload whole_snapshot_of(state::State state) {
  state::SnapshotSource source(std::move(state));
  PayloadBuilder bytes;
  while (const auto piece = source.next(1u << 20)) bytes.append(piece->view());
  return bytes.take();
}

}  // namespace

void pass_over(state::State& state, const Entry& entry) {
  // Log time was set back. The first entry of a witness that leads must not bring the old time back.
  if (entry.stamp_ms < state.now_ms())
    state = rules_at(state, state.applied(), state.applied_term(), entry.stamp_ms);
  Entry empty = entry;
  if (!COTERIE_MUTANT("witness-executes-entries")) empty.kind = EntryKind::stamp;
  state::ApplyEffects none;
  state.apply(empty, none);
}

uint64_t digest_of_rules(const state::State& state) {
  return state::State(only_rules(state)).digest() | 1;
}

WitnessRules rules_for_witness(const state::State& state) {
  return {whole_snapshot_of(state::State(only_rules(state)))};
}

Result<void> adopt_rules(state::State& state, const WitnessRules& rules) {
  state::SnapshotLoader loader;
  COTERIE_CHECK(loader.feed(rules.snapshot.view()));
  COTERIE_TRY(loaded, loader.finish());
  state = rules_at(loaded, state.applied(), state.applied_term(), state.now_ms());
  return {};
}

raft::SnapshotData snapshot_for_witness(const raft::SnapshotRead& wanted) {
  return {wanted.to, wanted.index, 0, stand_in_for_snapshot.size(),
          Payload::copy_of(stand_in_for_snapshot)};
}

void fill_in_snapshot(const state::State& state, raft::SnapshotWrite& chunk) {
  if (chunk.total_bytes != stand_in_for_snapshot.size()) return;
  const raft::SnapshotPoint& point = chunk.point;
  chunk.data = whole_snapshot_of(rules_at(state, point.index, point.term, point.stamp_ms));
  chunk.total_bytes = chunk.data.size();
}

}  // namespace coterie::node
