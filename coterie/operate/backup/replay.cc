// See replay.h.
#include "coterie/operate/backup/replay.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/features.h"
#include "coterie/base/mutant.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/server/node/replica/state_checks.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::backup {

namespace {

// Each digest of the log reads a 127th of the state. Those of a chain's last minutes are all
// compared, and of the earlier ones only some.
constexpr int64_t all_digests_within_ms = 300'000;
constexpr uint64_t earlier_digests_one_in = 16;

// False only if the same parts of the state have another digest.
bool agrees_with(const node::StateDigest& recorded, int64_t before_ms, Replayed& replayed) {
  node::StateChecks checks;
  checks.applied(replayed.state, before_ms);
  while (!checks.idle()) {
    for (const node::StateDigest& own : checks.work(checks.next_deadline())) {
      if (own.parts != recorded.parts) continue;
      ++replayed.digests_compared;
      return own.value == recorded.value || COTERIE_MUTANT("backup-digests-ignored");
    }
  }
  return true;
}

struct Attempt {
  std::optional<Replayed> replayed;  // none: the snapshot is of no use
  LogWalk walk;
  std::optional<LogPosition> restorable;
  bool differs = false;  // the state is not the one that the node had
};

Result<Replayed> load_snapshot_of(object_store::ObjectStore& store, const Chain& chain,
                                  const Reading& reading) {
  COTERIE_TRY(in, store.open(part_name(chain.name, PartKind::snapshot)));
  COTERIE_TRY(replayed, load_snapshot(*in, reading, chain.stored_bytes));
  const PartHeader& manifest = *chain.manifest;
  if (replayed.snapshot.chain != chain.name || replayed.snapshot.cluster != manifest.cluster ||
      !replayed.snapshot.position.is_same_entry(manifest.position) ||
      replayed.master_key != manifest.master_key)
    return fail(Fault::corrupt, "it is another snapshot than the manifest names");
  return replayed;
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
    if (!last_reset_ && has_leapt && level_has(entry.feature_level, Feature::time_resets))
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
    if (!walk) outcome_ = tl::unexpected(walk.error());
  }

  object_store::ObjectStore& store_;
  const Chain& chain_;
  const Reading quiet_;
  const std::optional<int64_t> time_ms_;
  std::optional<Index> last_reset_;  // to `time_ms_` or earlier; none: not looked for
  Result<void> outcome_;
};

// REQUIRES: chain.manifest
Result<Attempt> replay_chain(object_store::ObjectStore& store, const Chain& chain,
                             const Moment& moment, const Reading& reading) {
  state::reclaim_all();  // the state of the chain before
  Attempt attempt;
  auto loaded = load_snapshot_of(store, chain, reading);
  if (!loaded) {
    if (!is_damage(loaded.error())) return tl::unexpected(loaded.error());
    if (chain.has_snapshot) {
      attempt.walk.damage.push_back(
          damage_text(part_name(chain.name, PartKind::snapshot), loaded.error()));
    }
    return attempt;
  }
  Replayed& replayed = attempt.replayed.emplace(*std::move(loaded));
  LogPosition agreed = chain.manifest->position;
  state::ApplyEffects effects;
  uint64_t digests = 0;
  TimeLimit limit(store, chain, reading, moment.time_ms);
  const auto apply = [&](const Entry& entry, const node::StateDigest* digest) {
    if (replayed.shards != nullptr) return false;  // no log belongs to such a snapshot
    const bool late =
        limit.excludes(entry, replayed.state) && !COTERIE_MUTANT("backup-restores-past-the-time");
    if (late || (moment.index && entry.index > *moment.index)) return false;
    const int64_t before_ms = replayed.state.now_ms();
    effects.clear();
    replayed.state.apply(entry, effects);
    if (digest == nullptr || (entry.stamp_ms < chain.end_ms() - all_digests_within_ms &&
                              ++digests % earlier_digests_one_in != 0))
      return true;
    attempt.differs = !agrees_with(*digest, before_ms, replayed);
    if (!attempt.differs) agreed = LogPosition::of(entry);
    return !attempt.differs;
  };
  COTERIE_TRY(walk, walk_log(store, chain, reading, apply));
  COTERIE_CHECK(limit.outcome());
  attempt.walk = std::move(walk);
  attempt.restorable = attempt.differs ? agreed : attempt.walk.last;
  if (attempt.differs) {
    attempt.walk.damage.push_back(
        fmt::format("{}: after entry {} the restored data differ from those that the node had",
                    chain.name, replayed.state.applied()));
  }
  return attempt;
}

bool has_reached(const Attempt& attempt, const Chain& chain, const Moment& moment) {
  if (!attempt.replayed || attempt.differs) return false;
  const LogWalk& walk = attempt.walk;
  if (walk.stopped || moment.index == walk.last.index) return true;
  if (moment.time_ms && *moment.time_ms <= chain.manifest->until_ms) return true;
  return !moment.index && chain.has_head &&
         walk.last.index >= std::max(chain.head.position.index, chain.reaches);
}

std::vector<std::string> problems_of(const Attempt& attempt, const Chain& chain) {
  std::vector<std::string> problems = chain.problems;
  problems.insert(problems.end(), attempt.walk.damage.begin(), attempt.walk.damage.end());
  return problems;
}

}  // namespace

Result<Replayed> load_snapshot(object_store::ObjectReader& in, const Reading& reading,
                               uint64_t total_bytes) {
  PartReader part(in);
  COTERIE_TRY(header, part.open(reading.keys));
  if (header.kind != PartKind::snapshot)
    return fail(Fault::corrupt, "it is a part of a backup, but not its snapshot");
  state::SnapshotLoader loader;
  std::optional<MergedGroups> groups;
  for (bool first = true;; first = false) {
    COTERIE_TRY(frame, part.next());
    if (!frame) break;
    if (first && MergedGroups::begins_with(frame->bytes)) groups.emplace(reading.needs_keys);
    if (frame->kind == FrameKind::data)
      COTERIE_CHECK(groups ? groups->feed(frame->bytes) : loader.feed(frame->bytes));
    reading.progress(part.stored_bytes(), total_bytes);
  }
  const int64_t until_ms = header.until_ms;
  if (groups) {
    COTERIE_TRY(whole, groups->finish(header.position.index));
    return Replayed{std::move(whole.state), std::move(header),    part.master_key(), until_ms,
                    whole.groups,           std::move(whole.map), whole.keys};
  }
  COTERIE_TRY(state, loader.finish());
  if (!state.applied() || state.applied() != header.position.index ||
      state.applied_term() != header.position.term)
    return fail(Fault::corrupt, "it holds the state at another entry than its header says");
  COTERIE_CHECK(compare_digest(state, part.digest()));
  return Replayed{std::move(state), std::move(header), part.master_key(), until_ms, 1};
}

Result<Replayed> replay(object_store::ObjectStore& store, const std::vector<const Chain*>& chains,
                        const Moment& moment, const Reading& reading) {
  std::string failure;
  for (const Chain* chain : chains) {
    COTERIE_TRY(attempt, replay_chain(store, *chain, moment, reading));
    if (has_reached(attempt, *chain, moment)) {
      Replayed& replayed = *attempt.replayed;
      replayed.until_ms =
          moment.index
              ? replayed.state.now_ms()
              : moment.time_ms.value_or(std::max(chain->end_ms(), replayed.state.now_ms()));
      return std::move(replayed);
    }
    if (!failure.empty()) continue;
    failure = fmt::format("{}; {}", fmt::join(problems_of(attempt, *chain), "; "),
                          restorable_text(*chain, attempt.restorable));
  }
  return fail(Fault::corrupt, failure);
}

Result<Verdict> verify(object_store::ObjectStore& store, const Chain& chain,
                       const Reading& reading) {
  Verdict verdict;
  verdict.problems = chain.problems;
  if (!chain.manifest) return verdict;
  Reading checking = reading;
  checking.needs_keys = false;
  COTERIE_TRY(attempt, replay_chain(store, chain, {}, checking));
  verdict.problems = problems_of(attempt, chain);
  verdict.restorable = attempt.restorable;
  if (attempt.replayed) {
    verdict.keys = attempt.replayed->keys();
    verdict.digests_compared = attempt.replayed->digests_compared;
  }
  for (const Segment& segment : chain.segments) {
    if (attempt.walk.read.contains(segment.name)) continue;
    const Result<void> checked = check_part(store, segment.name);
    if (checked) continue;
    if (!is_damage(checked.error())) return tl::unexpected(checked.error());
    verdict.problems.push_back(damage_text(segment.name, checked.error()));
  }
  return verdict;
}

std::string restorable_text(const Chain& chain, const std::optional<LogPosition>& restorable) {
  if (!restorable) return "nothing of this chain can be restored";
  return fmt::format("a restore is possible up to {}, with --chain {} --at index:{}",
                     time_text(restorable->stamp_ms), chain.name, restorable->index);
}

}  // namespace coterie::backup
