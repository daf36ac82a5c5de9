// See replay.h.
#include "coterie/operate/backup/replay.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/backup/log_replay.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/points.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup {

namespace {

struct ReplayedChain {
  std::optional<Replayed> replayed;  // as far as it has got
  bool has_reached = false;          // the moment
  std::optional<LogPosition> restorable;
  std::vector<std::string> problems;
  std::set<std::string> read;  // the segments that were opened
};

// Takes each group from the snapshot through its log, before the next one is loaded.
class ChainReplay final : private GroupTaker {
 public:
  // REQUIRES: chain.manifest
  ChainReplay(object_store::ObjectStore& store, const Chain& chain, const Moment& moment,
              const Reading& reading)
      : store_(store), chain_(chain), moment_(moment), reading_(reading), merged_(reading) {}

  // `verifies`: groups that only earlier points have are replayed too.
  Result<ReplayedChain> run(bool verifies);

 private:
  Result<void> begin(const PartHeader& snapshot) override;
  bool wants(GroupId group) const override {
    return (point_ == nullptr || goals_.contains(group)) && merged_.wants(group);
  }
  Result<void> take(GroupId group, state::State state) override;
  Result<void> take_without_point(state::State state);
  Result<void> load_groups();
  FollowedPart followed_part(GroupId group) const;
  void finish();
  int64_t time_of(const Moment& moment, const StoredPoint* point, int64_t control_ms) const;
  void note(const AppliedLog& log);
  void note(const std::string& problem);
  bool can_restore(const StoredPoint& point) const;

  object_store::ObjectStore& store_;
  const Chain& chain_;
  const Moment& moment_;
  const Reading& reading_;
  MergedGroups merged_;
  StoredPoints points_;
  const StoredPoint* point_ = nullptr;           // null: the chain's own log is all there is
  const StoredPoint* followed_point_ = nullptr;  // the same for ReplayFollower::from()
  int64_t followed_from_ms_ = 0;                 // in the control group
  std::map<GroupId, LogPosition> goals_;
  std::map<GroupId, Index> reached_;
  bool falls_short_ = false;  // some group has not got to `point_`
  uint64_t digests_compared_ = 0;
  ReplayedChain result_;
};

Result<ReplayedChain> ChainReplay::run(bool verifies) {
  state::reclaim_all();  // the state of the chain before
  result_.problems = chain_.problems;
  COTERIE_TRY(points, read_points(store_, chain_, reading_.keys));
  points_ = std::move(points);
  for (const std::string& damage : points_.damage) note(damage);
  for (const StoredPoint& point : points_.all) {
    if (!point.is_within(moment_)) continue;
    point_ = &point;
    const bool is_followed =
        reading_.follower != nullptr && !point.is_within(reading_.follower->from());
    if (!is_followed) followed_point_ = &point;
    if (!verifies && !is_followed) goals_.clear();
    for (const node::GroupPosition& place : point.groups) goals_[place.group] = place.position;
  }
  if (const Result<void> loaded = load_groups(); loaded) {
    finish();
  } else if (is_damage(loaded.error())) {
    if (chain_.has_snapshot)
      note(damage_text(part_name(chain_.name, PartKind::snapshot), loaded.error()));
    result_.has_reached = false;
    result_.restorable.reset();
  } else {
    return std::unexpected(loaded.error());
  }
  return std::move(result_);
}

Result<void> ChainReplay::load_groups() {
  COTERIE_TRY(in, store_.open(part_name(chain_.name, PartKind::snapshot)));
  COTERIE_CHECK(read_snapshot(*in, reading_, chain_.stored_bytes, *this));
  for (const auto& [group, goal] : goals_) {
    state::reclaim_all();
    if (!reached_.contains(group) && wants(group)) COTERIE_CHECK(take(group, state::State()));
  }
  if (falls_short_) return {};
  COTERIE_TRY(whole, merged_.finish());
  result_.replayed = std::move(whole);
  return {};
}

Result<void> ChainReplay::begin(const PartHeader& snapshot) {
  const PartHeader& manifest = *chain_.manifest;
  if (snapshot.chain != chain_.name || snapshot.cluster != manifest.cluster ||
      !snapshot.position.is_same_entry(manifest.position) || snapshot.point != manifest.point ||
      snapshot.master_key != manifest.master_key)
    return fail(Fault::corrupt, "it is another snapshot than the manifest names");
  return merged_.begin(snapshot);
}

Result<void> ChainReplay::take(GroupId group, state::State state) {
  if (point_ == nullptr)
    return group == state::control_group ? take_without_point(std::move(state))
                                         : merged_.take(group, std::move(state));
  const Chain own = log_of_group(chain_, group);
  if (state.applied() != own.manifest->position.index)
    return fail(Fault::corrupt, "it holds the state at another entry than its header says");
  const LogPosition& goal = goals_.at(group);
  const Moment end{.index = goal.index};
  COTERIE_TRY(log, apply_log(store_, own, end, false, reading_, state, followed_part(group)));
  if (group == state::control_group) followed_from_ms_ = log.followed_from_ms;
  note(log);
  reached_[group] = log.restorable.index;
  const bool is_there = !log.differs && log.restorable.is_same_entry(goal);
  if (!is_there && result_.problems.empty())
    note(fmt::format("{}: the log of group {} does not lead to entry {}", chain_.name, group,
                     goal.index));
  if (place_of(point_->groups, group) == nullptr) return {};
  falls_short_ |= !is_there;
  return falls_short_ ? Result<void>() : merged_.take(group, std::move(state));
}

Result<void> ChainReplay::take_without_point(state::State state) {
  COTERIE_TRY(log, apply_log(store_, chain_, moment_, true, reading_, state,
                             followed_part(state::control_group)));
  followed_from_ms_ = log.followed_from_ms;
  note(log);
  const Index last = log.walk.last.index;
  const bool may_miss_a_point = state.data().shard != nullptr && points_.all.empty() &&
                                (!chain_.has_head || !chain_.head.point.empty());
  result_.restorable = log.restorable;
  result_.has_reached =
      !log.differs && ((log.walk.stopped && !may_miss_a_point) || moment_.index == last ||
                       (moment_.time_ms && *moment_.time_ms <= chain_.manifest->until_ms) ||
                       (!moment_.index && chain_.has_head &&
                        last >= std::max(chain_.head.position.index, chain_.reaches)));
  return merged_.take(state::control_group, std::move(state));
}

// Before the first point, the control group has all keys.
FollowedPart ChainReplay::followed_part(GroupId group) const {
  if (reading_.follower == nullptr) return {};
  if (followed_point_ == nullptr && group == state::control_group)
    return {group, reading_.follower->from(), true};
  const node::GroupPosition* place =
      followed_point_ != nullptr ? place_of(followed_point_->groups, group) : nullptr;
  if (place == nullptr) return {group};
  return {group, Moment{.index = place->position.index}};
}

void ChainReplay::finish() {
  if (point_ != nullptr) {
    result_.has_reached = !falls_short_ && (points_.are_complete || point_ != &points_.all.back() ||
                                            moment_.index == point_->position.index);
    result_.restorable = chain_.manifest->position;
    for (const StoredPoint& point : points_.all) {
      if (can_restore(point)) result_.restorable = point.position;
    }
  }
  if (!result_.replayed) return;
  Replayed& replayed = *result_.replayed;
  replayed.digests_compared += digests_compared_;
  replayed.until_ms = time_of(moment_, point_, replayed.state.now_ms());
  if (reading_.follower != nullptr)
    replayed.followed_from_ms =
        time_of(reading_.follower->from(), followed_point_, followed_from_ms_);
}

int64_t ChainReplay::time_of(const Moment& moment, const StoredPoint* point,
                             int64_t control_ms) const {
  const int64_t state_ms = point != nullptr ? point->position.stamp_ms : control_ms;
  if (moment.index) return state_ms;
  if (!moment.time_ms) return std::max(chain_.end_ms(), state_ms);
  if (result_.replayed->shards == nullptr || points_.all.empty() || point == &points_.all.back())
    return *moment.time_ms;
  // The writes between the point and the time that was asked for are left out.
  return std::min(*moment.time_ms, point != nullptr ? point->until_ms : state_ms);
}

bool ChainReplay::can_restore(const StoredPoint& point) const {
  return std::ranges::all_of(point.groups, [&](const node::GroupPosition& place) {
    const auto found = reached_.find(place.group);
    return found == reached_.end() || place.position.index <= found->second;
  });
}

void ChainReplay::note(const AppliedLog& log) {
  for (const std::string& damage : log.walk.damage) note(damage);
  result_.read.insert(log.walk.read.begin(), log.walk.read.end());
  // A verification must still check the rest of a segment that reaches beyond the point.
  if (log.walk.stopped && !log.walk.read.empty()) result_.read.erase(*log.walk.read.rbegin());
  digests_compared_ += log.digests_compared;
}

void ChainReplay::note(const std::string& problem) {
  if (std::ranges::count(result_.problems, problem) == 0) result_.problems.push_back(problem);
}

}  // namespace

Result<Replayed> load_snapshot(object_store::ObjectReader& in, const Reading& reading,
                               uint64_t total_bytes) {
  MergedGroups merged(reading);
  COTERIE_CHECK(read_snapshot(in, reading, total_bytes, merged));
  return merged.finish();
}

Result<Replayed> replay(object_store::ObjectStore& store, const std::vector<const Chain*>& chains,
                        const Moment& moment, const Reading& reading) {
  std::string failure;
  for (const Chain* chain : chains) {
    COTERIE_TRY(attempt, ChainReplay(store, *chain, moment, reading).run(false));
    if (attempt.has_reached) return *std::move(attempt.replayed);
    if (!failure.empty()) continue;
    failure = fmt::format("{}; {}", fmt::join(attempt.problems, "; "),
                          restorable_text(*chain, attempt.restorable));
    // They may have got some groups of this chain.
    if (reading.each_group != nullptr || reading.follower != nullptr) break;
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
  const Moment end{};
  COTERIE_TRY(attempt, ChainReplay(store, chain, end, checking).run(true));
  verdict.problems = std::move(attempt.problems);
  verdict.restorable = attempt.restorable;
  if (attempt.replayed) {
    verdict.keys = attempt.replayed->keys();
    verdict.digests_compared = attempt.replayed->digests_compared;
  }
  for (const Segment& segment : chain.all_segments()) {
    if (attempt.read.contains(segment.name)) continue;
    const Result<void> checked = check_part(store, segment.name);
    if (checked) continue;
    if (!is_damage(checked.error())) return std::unexpected(checked.error());
    std::string problem = damage_text(segment.name, checked.error());
    if (std::ranges::count(verdict.problems, problem) == 0)
      verdict.problems.push_back(std::move(problem));
  }
  return verdict;
}

std::string restorable_text(const Chain& chain, const std::optional<LogPosition>& restorable) {
  if (!restorable) return "nothing of this chain can be restored";
  return fmt::format("a restore is possible up to {}, with --chain {} --at index:{}",
                     time_text(restorable->stamp_ms), chain.name, restorable->index);
}

}  // namespace coterie::backup
