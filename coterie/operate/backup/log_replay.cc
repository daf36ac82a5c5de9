// See log_replay.h.
#include "coterie/operate/backup/log_replay.h"

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/operate/backup/key_filter.h"
#include "coterie/server/node/replica/state_checks.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::backup {

namespace {

// Each digest of the log reads a 127th of the state. Those of a chain's last minutes are all
// compared, and of the earlier ones only some.
constexpr int64_t all_digests_within_ms = 300'000;
constexpr uint64_t earlier_digests_one_in = 16;

// False only if the same parts of the state have another digest.
bool agrees_with(const node::StateDigest& recorded, int64_t before_ms, const state::State& state,
                 uint64_t& compared) {
  node::StateChecks checks;
  checks.applied(state, before_ms);
  while (!checks.idle()) {
    for (const node::StateDigest& own : checks.work(checks.next_deadline())) {
      if (own.parts != recorded.parts) continue;
      ++compared;
      return own.value == recorded.value;
    }
  }
  return true;
}

// Finds where a restore to a point in time ends: before the first entry with a later stamp, unless that
// stamp was wrong, and log time was set back afterwards (state/time_reset.h).
class TimeLimit {
 public:
  TimeLimit(object_store::ObjectStore& store, const Chain& chain, const Reading& reading,
            std::optional<int64_t> time_ms)
      : store_(store), chain_(chain), quiet_{.keys = reading.keys}, time_ms_(time_ms) {}

  // `before`: the state to which the entry would be applied.
  bool excludes(const Entry& entry, const state::State& before) {
    if (!time_ms_ || entry.stamp_ms <= *time_ms_) return false;
    // The rest of the log is read only if log time has leapt.
    const bool has_leapt = !before.settings().time_resets.leaps.empty() ||
                           entry.stamp_ms - before.now_ms() > state::TimeLeap::span_ms_least;
    if (!last_reset_ && has_leapt && !predates(entry.feature_level, Old::time_resets))
      find_last_reset();
    return entry.index > last_reset_.value_or(Index());
  }
  const Result<void>& outcome() const { return outcome_; }

 private:
  void find_last_reset() {
    last_reset_ = Index();
    int64_t previous_ms = chain_.begin_ms();
    const auto walk = walk_log(store_, chain_, quiet_, [&](const Entry& entry, auto /*digest*/) {
      if (entry.stamp_ms < previous_ms && entry.stamp_ms <= *time_ms_) last_reset_ = entry.index;
      previous_ms = entry.stamp_ms;
      return true;
    });
    if (!walk) outcome_ = std::unexpected(walk.error());
  }

  object_store::ObjectStore& store_;
  const Chain& chain_;
  const Reading quiet_;
  const std::optional<int64_t> time_ms_;
  std::optional<Index> last_reset_;  // to `time_ms_` or earlier; none: not looked for
  Result<void> outcome_;
};

}  // namespace

bool has_lost_keys(const state::State& state) {
  const auto& values = state.data().stored_values;
  if (values == nullptr || !values->has_unknown()) return false;
  state::reclaim_all();  // deleted keys count until they are freed
  return values->has_unknown();
}

Result<AppliedLog> apply_log(object_store::ObjectStore& store, const Chain& chain,
                             const Moment& moment, bool until_sharded, const Reading& reading,
                             state::State& state, const FollowedPart& followed) {
  AppliedLog log;
  LogPosition agreed = chain.manifest->position;
  state::ApplyEffects effects;
  uint64_t digests = 0;
  TimeLimit limit(store, chain, reading, moment.time_ms);
  const Moment from = followed.from.value_or(Moment());
  TimeLimit from_limit(store, chain, reading, from.time_ms);
  bool awaits_from = reading.follower != nullptr && followed.from;
  const auto reach_from = [&] {
    awaits_from = false;
    log.followed_from_ms = state.now_ms();
    reading.follower->reach(state);
  };
  const auto apply = [&](const Entry& entry, const node::StateDigest* digest) {
    if (until_sharded && state.data().shard != nullptr) return false;
    const bool late = limit.excludes(entry, state);
    if (late || (moment.index && entry.index > *moment.index)) return false;
    const int64_t before_ms = state.now_ms();
    if (awaits_from &&
        (from_limit.excludes(entry, state) || (from.index && entry.index > *from.index) ||
         (followed.or_when_sharded && state.data().shard != nullptr)))
      reach_from();
    effects.clear();
    const auto execute = [&] {
      if (reading.follower == nullptr || awaits_from) return state.apply(entry, effects);
      reading.follower->apply(followed.group, entry, state, effects);
    };
    if (reading.filter != nullptr && reading.filter->has_omitted())
      return reading.filter->watch(state, execute);
    execute();
    if (digest == nullptr || (entry.stamp_ms < chain.end_ms() - all_digests_within_ms &&
                              ++digests % earlier_digests_one_in != 0))
      return true;
    log.differs = !agrees_with(*digest, before_ms, state, log.digests_compared);
    if (!log.differs) agreed = LogPosition::of(entry);
    return !log.differs;
  };
  COTERIE_TRY(walk, walk_log(store, chain, reading, apply));
  COTERIE_CHECK(limit.outcome());
  COTERIE_CHECK(from_limit.outcome());
  if (awaits_from) reach_from();
  if (has_lost_keys(state)) {
    return fail(Fault::refused,
                "at that moment a transaction had lost keys to a damaged value. Restore an earlier "
                "moment, or one after the keys that the node's log names were deleted");
  }
  log.walk = std::move(walk);
  log.restorable = log.differs ? agreed : log.walk.last;
  if (!log.differs) return log;
  const GroupId group = chain.manifest->group;
  log.walk.damage.push_back(
      fmt::format("{}: after entry {}{} the restored data differ from those that the node had",
                  chain.name, state.applied(), group ? fmt::format(" of group {}", group) : ""));
  return log;
}

}  // namespace coterie::backup
