// See past_keys.h.
#include "coterie/operate/undo/past_keys.h"

#include <algorithm>
#include <utility>

#include "coterie/operate/backup/key_filter.h"
#include "coterie/operate/backup/log_replay.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/snapshot_reader.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::undo {

namespace {

class PastReader final : private backup::GroupTaker, private backup::ReplayFollower {
 public:
  PastReader(object_store::ObjectStore& store, const PastQuestion& question,
             const backup::Reading& reading)
      : store_(store), question_(question), reading_(reading) {
    reading_.needs_keys = false;
    reading_.each_group = this;
  }

  Result<PastKeys> run(const std::vector<backup::Chain>& chains);

 private:
  // The groups are replayed one after the other, so only the time orders changes of a key that has moved.
  using Order = std::pair<int64_t, uint64_t>;
  struct Trace {
    std::optional<Order> first = {}, last = {};  // of the mistake's changes
    state::SharedRecord before = {}, after = {};
    std::vector<Order> others = {};
  };

  backup::Moment from() const override { return question_.at; }
  void reach(const state::State& state) override;
  void apply(GroupId group, const Entry& entry, state::State& state,
             state::ApplyEffects& effects) override;
  Result<void> take(GroupId group, state::State state) override;
  Result<int64_t> replay(const std::vector<const backup::Chain*>& chains,
                         const backup::Moment& moment);
  void visit(const state::StateData& data, const std::function<void(const state::Record&)>& take);
  void trace(const KeyChange& change);
  void compare_moments();
  void take_traces();

  object_store::ObjectStore& store_;
  const PastQuestion& question_;
  backup::Reading reading_;
  bool takes_end_ = false;  // of the mistake
  PastKeys past_;
  std::map<std::string, state::SharedRecord, std::less<>> at_end_;
  ChangeTracker tracker_{question_.selection, true,
                         [this](const KeyChange& change) { trace(change); }};
  Order order_;
  std::map<std::string, Trace> traces_;
};

Result<PastKeys> PastReader::run(const std::vector<backup::Chain>& chains) {
  COTERIE_TRY(for_at, backup::chains_for(chains, question_.at));
  if (!question_.until) {
    COTERIE_CHECK(replay(for_at, question_.at));
    return std::move(past_);
  }
  COTERIE_TRY(for_end, backup::chains_for(chains, *question_.until));
  if (for_at.front()->manifest->cluster != for_end.front()->manifest->cluster)
    return fail(Fault::invalid, "--at and --until are in the backups of different clusters");
  const auto both = std::ranges::find_first_of(for_end, for_at);
  if (both != for_end.end()) {
    for_end = {*both};
    reading_.follower = this;
  } else if (question_.causes.is_empty()) {
    COTERIE_CHECK(replay(for_at, question_.at));
  } else {
    return fail(Fault::invalid,
                "--command and --by need one chain that has both --at and --until: restore each "
                "line of `coterie backup history` by itself, or leave them out");
  }
  takes_end_ = true;
  COTERIE_TRY(end_ms, replay(for_end, *question_.until));
  const backup::Moment &at = question_.at, &until = *question_.until;
  if (at.index && until.index ? *until.index < *at.index
                              : until.time_ms.value_or(end_ms) < past_.at_ms)
    return fail(Fault::invalid, "--until is before --at: it is the end of the mistake");
  question_.causes.is_empty() ? compare_moments() : take_traces();
  for (const std::string& feed : past_.feeds) past_.keys.erase(feed);
  return std::move(past_);
}

Result<int64_t> PastReader::replay(const std::vector<const backup::Chain*>& chains,
                                   const backup::Moment& moment) {
  COTERIE_CHECK(backup::check_key(chains.front()->manifest->master_key, reading_.keys));
  COTERIE_TRY(replayed, backup::replay(store_, chains, moment, reading_));
  // The keys of a group that is left out would look deleted.
  if (takes_end_ && !replayed.snapshot.left_out.empty())
    return fail(Fault::invalid, "--until is in a backup that was taken with --without-groups");
  if (!takes_end_ || reading_.follower != nullptr) {
    past_.snapshot = replayed.snapshot;
    past_.at_ms = takes_end_ ? replayed.followed_from_ms : replayed.until_ms;
  }
  return replayed.until_ms;
}

void PastReader::visit(const state::StateData& data,
                       const std::function<void(const state::Record&)>& take) {
  if (data.stored_values != nullptr) past_.stored_values = data.stored_values;
  question_.selection.visit(data, [&](const state::Record& record) {
    if (state::find_feed(data, question_.selection.db, record.key()) != nullptr) {
      past_.feeds.emplace(record.key());
    } else if (!record.expired(data.now_ms)) {
      take(record);
    }
  });
}

void PastReader::reach(const state::State& state) {
  const state::StateData& data = state.data();
  if (data.shard == nullptr || data.shard->group == state::control_group)
    past_.standby = backup::standby_moment_of(state);
  visit(data, [this](const state::Record& record) {
    past_.keys[std::string(record.key())].record = state::SharedRecord(&record);
  });
}

void PastReader::apply(GroupId /*group*/, const Entry& entry, state::State& state,
                       state::ApplyEffects& effects) {
  order_.first = entry.stamp_ms;
  question_.causes.is_empty() ? state.apply(entry, effects) : tracker_.apply(entry, state, effects);
}

Result<void> PastReader::take(GroupId /*group*/, state::State state) {
  if (!takes_end_) return reach(state), Result<void>();
  visit(state.data(), [this](const state::Record& record) {
    if (question_.causes.is_empty()) at_end_.emplace(record.key(), &record);
  });
  return {};
}

void PastReader::trace(const KeyChange& change) {
  ++order_.second;
  Trace& own = traces_[std::string(change.key)];
  if (!question_.causes.admits(change.cause)) return own.others.push_back(order_);
  if (!own.first || order_ < *own.first)
    own.first = order_, own.before = state::SharedRecord(change.before);
  if (own.last < order_) own.last = order_, own.after = state::SharedRecord(change.after);
}

void PastReader::compare_moments() {
  for (const auto& [name, record] : at_end_) past_.keys.try_emplace(name);
  for (auto& [name, key] : past_.keys) {
    const auto found = at_end_.find(name);
    const state::Record* left = found != at_end_.end() ? found->second.get() : nullptr;
    if (left == key.record.get()) continue;
    key.left = Fingerprint::of(left);
    if (left != nullptr && key.left->equals(Fingerprint::of(key.record.get()), past_.at_ms))
      key.left.reset();
    if (past_.stored_values != nullptr) past_.stored_values->trim();
  }
}

void PastReader::take_traces() {
  for (const auto& [name, own] : traces_) {
    if (!own.first) continue;
    const auto is_between = [&](const Order& other) {
      return *own.first < other && other < *own.last;
    };
    past_.keys[name] = {own.before, Fingerprint::of(own.after.get()),
                        std::ranges::any_of(own.others, is_between)};
    if (past_.stored_values != nullptr) past_.stored_values->trim();
  }
}

}  // namespace

Result<PastKeys> read_past_keys(object_store::ObjectStore& store,
                                const std::vector<backup::Chain>& chains,
                                const PastQuestion& question, const backup::Reading& reading) {
  const Selection& chosen = question.selection;
  backup::KeyFilter filter(
      [&](uint8_t db, std::string_view key) { return db == chosen.db && chosen.has(key); },
      question.unfiltered_bytes);
  backup::Reading filtered = reading;
  filtered.filter = &filter;
  for (;; state::reclaim_all()) {
    Result<PastKeys> past = PastReader(store, question, filtered).run(chains);
    if (past) past->has_omitted_keys = filter.has_omitted();
    if (!filter.asks_for_another_replay()) return past;
  }
}

}  // namespace coterie::undo
