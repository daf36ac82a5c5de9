// See transaction_run.h: the beginning of an attempt, and its rounds of locks.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/router/transaction_run.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {
// All groups are locked after so many attempts that have met a lock on a key that they found on their way.
constexpr unsigned widenings_max = 3;
}  // namespace

void TransactionRun::begin_attempt() {
  if (routing_.coordinator.catalog() == 0) return restart_after(state::control_group);
  KnownRoom room = known_.room.for_next_attempt();
  if (!COTERIE_MUTANT("shard-restart-keeps-values")) known_ = {};
  known_.room = std::move(room);
  known_.whole_groups.clear();
  known_.has_control = false;
  known_.owners_keep_trials = routing_.has(Feature::kept_trials);
  if (routing_.has(Feature::names_in_slots)) {
    if (seals_) return end({.replies = {}, .needs_rehearsal = true});  // the level has just risen
    known_.names = records_;
    std::erase_if(names_, state::is_lock_name_of_wrapper);
  }
  with_control_ |= !names_.empty();
  collection_ = {};
  no_room_.clear();
  guards_hold_ = true;
  lock_rounds_ = 0;
  lock(keys_, true);
}

std::map<GroupId, state::Lock> TransactionRun::locks_for(const std::set<std::string>& keys,
                                                         bool first) {
  std::map<GroupId, state::Lock> locks;
  for (const std::string& key : keys) locks[routing_.owner_of_key(key)].keys.push_back(key);
  if (with_control_ && !known_.has_control) locks[state::control_group].names = names_;
  if (first)
    known_.names.ask(locks, [this](std::string_view key) { return routing_.owner_of_key(key); });
  if (first && with_all_) {
    for (const GroupId group : plan_.shown.empty() ? routing_.groups_with_slots() : plan_.shown)
      locks[group].all = true;
  }
  if (first && with_all_groups_) lock_all_groups(locks);
  if (locks.empty()) locks[routing_.owner_of(0)];
  const bool fetches =
      watched_.empty() && known_.fetched_bytes < fetched_bytes_max(control_state()) / 2;
  for (auto& [group, lock] : locks) {
    lock.db = db_;
    if (routing_.has(Feature::limits_in_transactions)) lock.room = known_.room.request_to(group);
    lock.fetch_bytes = fetches ? OwnerQueries::small_key_bytes : 0;
    lock.wakes = plan_.blocking;
    std::vector<state::Guard> guards;
    for (const state::Guard& guard : guards_) {
      if (first && routing_.owner_of_key(guard.key) == group) guards.push_back(guard);
    }
    if (!guards.empty()) lock.guards = Payload::copy_of(state::encode_guards(guards));
  }
  return locks;
}

void TransactionRun::lock_all_groups(std::map<GroupId, state::Lock>& locks) const {
  for (const GroupId group : routing_.founded_groups()) {
    if (retired_.contains(group)) continue;
    state::Lock& lock = locks[group];
    lock.all |= with_all_ && plan_.shown.empty();
    lock.collects = feed_;
    if (feed_) lock.names.push_back(fmt::format("feed {} {}", unsigned{feed_->db}, feed_->name));
    if (plan_.collects) lock.clock = plan_.collects->clock;
  }
}

// The control group has granted a lock, so this node's map is up to date.
bool TransactionRun::has_missed_a_group(const Attempt::LockResult& result) const {
  return with_all_groups_ && lock_rounds_ == 1 &&
         std::ranges::any_of(routing_.founded_groups(), [&](GroupId group) {
           return !result.granted.contains(group) && !retired_.contains(group);
         });
}

void TransactionRun::lock(const std::set<std::string>& keys, bool first) {
  std::map<GroupId, state::Lock> locks = locks_for(keys, first);
  // No lock is taken or kept for the sake of a group that is known to be down.
  for (const auto& [group, one] : locks) {
    if (routing_.groups.leader(group)) continue;
    if (plan_.requests.size() > 1) return fail(not_executed(routing_.trouble_with(group)), true);
    return restart_after(group);
  }
  if (first) {
    // The control group has the most voters, and the rest of the cluster waits for it.
    // The entries of a collection pass through one log only if the home is where they go.
    const GroupId home = plan_.collects ? routing_.owner_of_key(feed_->name)
                                        : routing_.coordinator.choose_home(locks);
    const Duration patience = routing_.options.patience * (int64_t{1} << std::min(suspicions_, 4u));
    attempt_ = std::make_unique<Attempt>(routing_.coordinator, home, patience);
    if (routing_.has(Feature::channels_in_slots)) known_.publisher = home;
    groups_to_lock_ = std::ssize(locks);
    known_.seed = mix_seed(attempt_->id().run, attempt_->id().number);
    queries_.emplace(routing_, *attempt_, known_, plan_.requests.size() > 1);
  }
  std::map<GroupId, std::vector<std::string>> asked;
  for (const auto& [group, one] : locks) asked[group] = one.keys;
  ++lock_rounds_;
  stage_ = Stage::locking;
  stage_ends_at_ = routing_.groups.now().monotonic + routing_.options.patience;
  busy_before_locks_ = routing_.groups.busy_time();
  if (!first) changed_();
  attempt_->lock(std::move(locks), first && waits_,
                 [this, asked = std::move(asked)](Attempt::LockResult result) {
                   on_locked(asked, std::move(result));
                 });
}

bool TransactionRun::owns_all_slots() const {
  state::SlotSet slots;
  for (const auto& [group, ranges] : known_.whole_groups) slots |= state::slot_set_of(ranges);
  return slots.all() || !plan_.shown.empty() || COTERIE_MUTANT("shard-flush-misses-moved-slots");
}

void TransactionRun::on_locked(const std::map<GroupId, std::vector<std::string>>& keys,
                               Attempt::LockResult result) {
  using enum state::Locked::Outcome;
  if (result.refused_by) obstacle_ = result.refused_by;
  // The group answers reads, so the next attempt would begin at once, and meet the same error.
  if (result.failure == Failure::disks_full || result.failure == Failure::rejected)
    return fail(result.error, true);
  if (!result.error.empty()) return restart_after(result.refused_by);
  // Nothing else makes a group refuse a lock without keys in this way.
  if (result.outcome == moved && keys.at(result.refused_by).empty())
    retired_.insert(result.refused_by);
  uint64_t catalog = 0, feeds_version = 0, prefix_rules = 0;
  for (const auto& [group, locked] : result.granted) {
    catalog = std::max(catalog, locked.catalog);
    prefix_rules = std::max(prefix_rules, locked.prefix_rules);
    feeds_version = std::max(feeds_version, locked.feeds_version);
    if (!locked.owned.empty() || std::ranges::count(plan_.shown, group) > 0)
      known_.whole_groups[group] = locked.owned;
  }
  if (result.outcome == moved || (result.outcome == granted && with_all_ && !owns_all_slots())) {
    routing_.catch_up([](const Reply& /*reply*/) {});
    return restart(Routing::backoff(++moves_));
  }
  if (result.outcome == busy && lock_rounds_ > 1 && ++widenings_ >= widenings_max &&
      !std::exchange(with_all_, true))
    ++routing_.counters.escalations;
  waits_ |= result.outcome == busy;
  suspicions_ += result.outcome == aborted ? 1 : 0;
  if (result.outcome != granted || has_missed_a_group(result)) return restart();
  // With all slots locked, no group checks which keys it is asked for.
  if (catalog > routing_.coordinator.catalog() ||
      (with_all_ && prefix_rules > routing_.prefix_rules_version() + 1) ||
      feeds_version >
          routing_.groups.local_state(state::control_group)->data().shard->feeds_version)
    return restart_after(state::control_group);
  if (take_offers(result)) on_granted(keys, result);
}

void TransactionRun::on_granted(const std::map<GroupId, std::vector<std::string>>& keys,
                                const Attempt::LockResult& result) {
  const std::pair rules(routing_.coordinator.catalog(), control_state().shard->feeds_version);
  if (lock_rounds_ == 1) {
    locked_since_ = routing_.groups.now().monotonic;
    rehearsal_.emplace(routing_.waiting_room, known_, plan_.requests, reporting());
  }
  if (std::exchange(rules_, rules) != rules) rehearsal_->abandon();
  for (const auto& [group, locked] : result.granted) {
    known_.names.learn(group, locked);
    guards_hold_ &= locked.guards_hold;
    if (!locked.no_room.empty()) no_room_[group] = locked.no_room;
    const std::vector<std::string>& asked = keys.at(group);
    for (size_t i = 0; i < std::min(asked.size(), locked.seen.size()); ++i)
      seen_[asked[i]] = locked.seen[i];
    known_.learn(group, locked.revision, asked, locked.fetched);
    routing_.counters.fetched_bytes += locked.fetched.records.size();
  }
  choose_time();
  known_.has_control = with_control_;
  if (with_all_groups_ && lock_rounds_ == 1) {
    known_.all_groups.clear();
    for (const auto& [group, locked] : result.granted) known_.all_groups.push_back(group);
    const auto until = plan_.collects ? std::optional(plan_.collects->clock) : std::nullopt;
    if (feed_) collection_ = plan_collection(*feed_, result.granted, until);
    known_.feed = feed_;
    known_.feed_position = collection_.position;
  }
  plan_.collects || !collection_.is_complete ? commit({}) : rehearse_locked_keys();
}

}  // namespace coterie::shard
