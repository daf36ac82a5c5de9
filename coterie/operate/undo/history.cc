// See history.h.
#include "coterie/operate/undo/history.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/operate/backup/log_replay.h"
#include "coterie/operate/backup/points.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::undo {

namespace {

bool continues(const ChangeRun& run, int64_t time_ms) {
  return time_ms - run.last_ms <= pause_within_run_max.ms();
}

class ChainHistory final : public backup::ReplayFollower {
 public:
  ChainHistory(const backup::Chain& chain, const HistoryQuestion& question, Index from,
               const std::vector<backup::StoredPoint>& points)
      : chain_(chain), question_(question), from_(from), points_(points) {}

  backup::Moment from() const override { return {.index = from_}; }
  void reach(const state::State& /*state*/) override {}
  void apply(GroupId group, const Entry& entry, state::State& state,
             state::ApplyEffects& effects) override {
    if (std::exchange(group_, group) != group) open_.clear(), point_ = 0;
    time_ms_ = entry.stamp_ms;
    before_ = entry.index.previous();
    after_ = entry.index;
    if (state.data().shard != nullptr || group != state::control_group) find_points(entry.index);
    const bool is_asked_for = after_ > question_.since.index.value_or(Index()) &&
                              after_ <= question_.until.index.value_or(after_) &&
                              time_ms_ >= question_.since.time_ms.value_or(time_ms_) &&
                              time_ms_ <= question_.until.time_ms.value_or(time_ms_);
    is_asked_for ? tracker_.apply(entry, state, effects) : state.apply(entry, effects);
  }

  // Joins the runs that the groups have of one cause at one time.
  void move_runs_to(std::vector<ChangeRun>& all) {
    std::ranges::stable_sort(runs_, {}, &ChangeRun::first_ms);
    std::map<Cause, size_t> last;
    for (ChangeRun& run : runs_) {
      const auto [found, is_first] = last.try_emplace(run.cause, all.size());
      if (is_first || question_.selection.is_one_key ||
          !continues(all[found->second], run.first_ms)) {
        found->second = all.size();
        all.push_back(std::move(run));
        continue;
      }
      ChangeRun& whole = all[found->second];
      whole.before = std::min(whole.before, run.before);
      whole.after = std::max(whole.after, run.after);
      whole.last_ms = std::max(whole.last_ms, run.last_ms);
      whole.keys += run.keys;
      for (size_t i = 0; i < run.effects.size(); ++i) whole.effects[i] += run.effects[i];
    }
  }

 private:
  struct OpenRun {
    size_t number = 0;
    std::set<uint64_t> keys = {};  // their hashes
  };

  // The first point that has the entry, and the one before.
  void find_points(Index entry) {
    for (; point_ < points_.size(); ++point_) {
      const node::GroupPosition* place = backup::place_of(points_[point_].groups, group_);
      if (place != nullptr && place->position.index >= entry) break;
    }
    if (point_ == points_.size()) return;
    after_ = points_[point_].position.index;
    before_ = point_ > 0 ? points_[point_ - 1].position.index : after_.previous();
  }

  void note(const KeyChange& change) {
    // For one key, the order of the causes matters more than a short list.
    if (question_.selection.is_one_key && !open_.contains(change.cause)) open_.clear();
    if (!question_.causes.admits(change.cause)) return;
    const auto [found, is_first] = open_.try_emplace(change.cause);
    OpenRun& open = found->second;
    if (is_first || !continues(runs_[open.number], time_ms_)) {
      open = {runs_.size()};
      runs_.push_back({change.cause, chain_.name, before_, after_, time_ms_, time_ms_,
                       std::string(change.key)});
    }
    ChangeRun& run = runs_[open.number];
    run.after = after_;
    run.last_ms = time_ms_;
    run.keys += open.keys.insert(hash_of(change.key)).second ? 1 : 0;
    ++run.effects[static_cast<size_t>(change.effect)];
  }

  const backup::Chain& chain_;
  const HistoryQuestion& question_;
  const Index from_;
  const std::vector<backup::StoredPoint>& points_;
  ChangeTracker tracker_{question_.selection, false,
                         [this](const KeyChange& change) { note(change); }};
  GroupId group_;
  size_t point_ = 0;
  int64_t time_ms_ = 0;  // these three are of the entry that is being applied
  Index before_, after_;
  std::map<Cause, OpenRun> open_;
  std::vector<ChangeRun> runs_;
};

bool overlaps(const backup::Chain& chain, const HistoryQuestion& question) {
  const Index first = chain.manifest->position.index;
  const Index last = std::max(chain.head.position.index, chain.reaches);
  return last > question.since.index.value_or(Index()) &&
         first < question.until.index.value_or(last) &&
         (!chain.has_head || chain.end_ms() >= question.since.time_ms.value_or(0)) &&
         chain.begin_ms() <= question.until.time_ms.value_or(INT64_MAX);
}

// So that the replay does not go on to the chain's end for nothing.
backup::Moment end_of_replay(const backup::Chain& chain, const backup::Moment& until,
                             const std::vector<backup::StoredPoint>& points) {
  if (points.empty()) {
    const bool is_within = until.index ? *until.index < chain.head.position.index
                                       : until.time_ms.value_or(INT64_MAX) < chain.end_ms();
    return is_within ? until : backup::Moment();
  }
  const auto later = std::ranges::find_if(
      points, [&](const backup::StoredPoint& point) { return !point.is_within(until); });
  return later != points.end() ? backup::Moment{.index = later->position.index} : backup::Moment();
}

}  // namespace

bool CauseFilter::admits(const Cause& cause) const {
  return (command.empty() || state::same_word(command, cause.command)) &&
         (user.empty() || user == cause.author.user);
}

Result<History> read_history(object_store::ObjectStore& store,
                             const std::vector<backup::Chain>& chains,
                             const HistoryQuestion& question, const backup::Reading& reading) {
  History history;
  std::map<ClusterId, const backup::Chain*> read;  // the chain that reaches furthest
  for (const backup::Chain& chain : chains) {
    if (!chain.manifest && !chain.segments.empty())
      history.problems.insert(history.problems.end(), chain.problems.begin(), chain.problems.end());
    if (!chain.manifest) continue;
    const backup::Chain*& earlier = read[chain.manifest->cluster];
    Index from = chain.manifest->position.index;
    if (earlier != nullptr && earlier->head.position.index < from &&
        chain.begin_ms() >= question.since.time_ms.value_or(0) &&
        earlier->end_ms() <= question.until.time_ms.value_or(INT64_MAX)) {
      history.gaps.push_back(fmt::format("{} to {}", backup::time_text(earlier->end_ms()),
                                         backup::time_text(chain.begin_ms())));
    }
    if (earlier != nullptr && earlier->end_ms() >= chain.begin_ms())
      from = std::max(from, earlier->head.position.index);
    if (earlier == nullptr || chain.end_ms() >= earlier->end_ms()) earlier = &chain;
    if (!overlaps(chain, question)) continue;

    COTERIE_TRY(points, backup::read_points(store, chain, reading.keys));
    ChainHistory own(chain, question, from, points.all);
    backup::Reading following = reading;
    following.needs_keys = false;
    following.follower = &own;
    const auto replayed = backup::replay(
        store, {&chain}, end_of_replay(chain, question.until, points.all), following);
    if (!replayed && replayed.error().fault != Fault::corrupt)
      return std::unexpected(replayed.error());
    if (!replayed) history.problems.push_back(replayed.error().message);
    own.move_runs_to(history.runs);
  }
  return history;
}

}  // namespace coterie::undo
