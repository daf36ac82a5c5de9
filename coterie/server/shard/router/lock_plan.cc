// See lock_plan.h.
#include "coterie/server/shard/router/lock_plan.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {
// All groups are locked after so many attempts that have met a lock on a key that they found on their way,
// or after so many fan-outs of one attempt.
constexpr unsigned widenings_max = 3, lock_fanouts_max = 16;
// It waits in order after so many attempts that have met a later timestamp, or a transaction without one.
constexpr unsigned outranked_max = 6, barred_max = 32;
}  // namespace

Payload with_arguments(const state::CommandView& request, std::span<const std::string_view> args) {
  PayloadBuilder out;
  state::encode_command(out, request.command(), request.db(), args, request.caller());
  return out.take();
}

LockPlan::LockPlan(Routing& routing, Run::Plan& plan, Knowledge& knowledge)
    : routing_(routing), plan_(plan), known_(knowledge) {
  state::Scope scope;
  std::vector<std::string_view> args;
  uint64_t named = 0;
  for (Payload& bytes : plan.requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    request.args(args);
    db_ = request.db();
    scope.assign(state::command_table(), *state::command_by_number(request.command()), args);
    has_too_many_keys_ = (named += scope.keys.size()) > routing.locked_keys_max();
    if (has_too_many_keys_) return;
    keys_.insert(scope.keys.begin(), scope.keys.end());
    names_.insert(names_.end(), scope.names.begin(), scope.names.end());
    records_.add(scope, request.caller().user);
    with_control_ |= scope.control;
    describes_views_ |= scope.describes_views;
    with_all_groups_ |= scope.all_groups;
    if (scope.feed) feed_ = {db_, std::string(*scope.feed)};
    with_all_ |= scope.everything || scope.cursor_slot.has_value();
    watches_ |= request.command() == state::number::revisions;
    if (scope.guards.empty()) continue;
    guards_ = scope.guards;
    const std::string none = state::encode_guards({});
    args[0] = none;
    bytes = with_arguments(request, args);
  }
  if (plan.collects) {
    feed_ = plan.collects->feed;
    keys_.insert(feed_->name);
    with_all_groups_ = true;
  }
  queues_ = with_all_;
}

LockPlan::Locks LockPlan::first_locks() {
  known_.names = records_;
  known_.shown = plan_.shown;
  std::erase_if(names_, state::is_lock_name_of_wrapper);
  with_control_ |= !names_.empty();
  fanout_ = 0;
  return locks_for(keys_);
}

LockPlan::Locks LockPlan::locks_for(const std::set<std::string>& keys) {
  const bool first = ++fanout_ == 1;
  Locks locks;
  for (const std::string& key : keys) locks[routing_.owner_of_key(key)].keys.push_back(key);
  if (with_control_ && !known_.has_control) locks[state::control_group].names = names_;
  if (first)
    known_.names.ask(locks, [this](std::string_view key) { return routing_.owner_of_key(key); });
  if (first && with_all_) {
    for (const GroupId group : routing_.groups_with_slots()) locks[group].all = true;
  }
  if (first && describes_views_) locks[state::control_group].all = true;  // their names too
  if (first && with_all_groups_) lock_all_groups(locks);
  if (locks.empty()) locks[routing_.owner_of(0)];
  // FEED DROP is the way out if a block of the feed is damaged, so it must not read any.
  const bool spares_feed =
      with_all_groups_ && !plan_.collects && routing_.control().settings.tiering;
  const bool fetches =
      !watches_ && !spares_feed && known_.fetched_bytes < fetched_bytes_max(routing_.control()) / 2;
  asked_.clear();
  for (auto& [group, lock] : locks) {
    asked_[group] = lock.keys;
    lock.db = db_;
    lock.budget = known_.budget.request_to(group);
    lock.fetch_bytes = fetches ? small_key_bytes(routing_.control(), keys.size()) : 0;
    lock.wakes = plan_.blocking;
    std::vector<state::Guard> guards;
    for (const state::Guard& guard : guards_) {
      if (first && routing_.owner_of_key(guard.key) == group) guards.push_back(guard);
    }
    if (!guards.empty()) lock.guards = Payload::copy_of(state::encode_guards(guards));
  }
  return locks;
}

void LockPlan::lock_all_groups(Locks& locks) const {
  for (const GroupId group : routing_.founded_groups()) {
    if (retired_.contains(group)) continue;
    state::Lock& lock = locks[group];
    lock.all |= with_all_;
    // Every group has the lease of a view, and its readers must wait until it has changed there.
    if (group != state::control_group) lock.names.append_range(names_);
    lock.collects = feed_;
    if (feed_) lock.names.push_back(fmt::format("feed {} {}", unsigned{feed_->db}, feed_->name));
    if (plan_.collects) lock.clock = plan_.collects->clock;
  }
}

Waiting LockPlan::waiting() const {
  if (fanout_ > 1) return Waiting::never;
  if (queues_) return Waiting::in_order;
  return with_all_groups_ ? Waiting::never : Waiting::by_timestamp;
}

// Whoever waits in order bars those with timestamps. If they all joined it, they would never get back to timestamps.
bool LockPlan::may_try_again(const state::LockTable::Barrier& barrier) {
  if (barrier.timestamp != 0) return ++refusals_by_timestamp_ < outranked_max;
  return unranked_.meets(barrier.holder) && unranked_.tries() < barred_max;
}

// The entries of a collection pass through one log only if the home is where they go.
// The home's keys are free one commit earlier than the others.
GroupId LockPlan::home_for(const Locks& locks) const {
  if (plan_.hot_group && locks.contains(plan_.hot_group)) return plan_.hot_group;
  return plan_.collects ? routing_.owner_of_key(feed_->name)
                        : routing_.coordinator.choose_home(locks);
}

// The control group has granted a lock, so this node's map is up to date.
bool LockPlan::has_missed_a_group(const Attempt::LockResult& result) const {
  return with_all_groups_ && fanout_ == 1 &&
         std::ranges::any_of(routing_.founded_groups(), [&](GroupId group) {
           return !result.granted.contains(group) && !retired_.contains(group);
         });
}

bool LockPlan::owns_all_slots() const {
  state::SlotSet slots;
  for (const auto& [group, ranges] : known_.whole_groups) slots |= state::slot_set_of(ranges);
  return slots.all();
}

std::optional<WriteStep> LockPlan::judge(const Attempt::LockResult& result) {
  using enum state::Locked::Outcome;
  using write_step::Retry;
  const GroupId refuser = result.refused_by;
  // The group answers reads, so the next attempt would begin at once, and meet the same error.
  if (result.failure == Failure::disks_full || result.failure == Failure::rejected ||
      Response(result.error).cause() == node::Cause::damaged_value)
    return WriteStep{Run::Outcome::one_by_one(result.failure, result.error), refuser};
  if (!result.error.empty()) return WriteStep{write_step::AwaitGroup{refuser}};
  // Nothing else makes a group refuse a lock without keys in this way.
  if (result.outcome == moved && asked(refuser).empty()) retired_.insert(refuser);
  uint64_t catalog = 0, feeds_version = 0, prefix_rules = 0;
  for (const auto& [group, locked] : result.granted) {
    catalog = std::max(catalog, locked.catalog);
    prefix_rules = std::max(prefix_rules, locked.prefix_rules);
    feeds_version = std::max(feeds_version, locked.feeds_version);
    if (!locked.owned.empty()) known_.whole_groups[group] = locked.owned;
  }
  if (result.outcome == moved || (result.outcome == granted && with_all_ && !owns_all_slots()))
    return WriteStep{Retry{Retry::Cause::moved_slots}, refuser};
  if (result.outcome == busy && fanout_ > 1 && ++widenings_ >= widenings_max &&
      !std::exchange(with_all_, true))
    ++routing_.counters.escalations;
  if (result.outcome == busy)
    queues_ = waiting() != Waiting::by_timestamp || !may_try_again(result.barrier);
  if (result.outcome == aborted) return WriteStep{Retry{Retry::Cause::suspicion}, refuser};
  if (result.outcome != granted || has_missed_a_group(result)) return WriteStep{Retry{}, refuser};
  // With all slots locked, no group checks which keys it is asked for.
  if (catalog > routing_.coordinator.catalog() ||
      (with_all_ && prefix_rules > routing_.prefix_rules_version() + 1) ||
      feeds_version > routing_.control().shard->feeds_version)
    return WriteStep{write_step::AwaitGroup{state::control_group}};
  // The connection queue has the feed collected first, or prepares the scripts again.
  if (routing_.names_new_feed(plan_.requests, plan_.feeds_version) ||
      plan_.script_flushes < routing_.script_flushes())
    return WriteStep{plan_.requests.size() > 1 ? Run::Outcome::one_by_one()
                                               : Run::Outcome::with_locks()};
  return std::nullopt;
}

bool LockPlan::lacks_locks_for(const Speculated& missing) const {
  return missing.needs_all || missing.needs_control ||
         (!has_all_keys() && !missing.unknown_keys.empty());
}

WriteStep LockPlan::widen(const Speculated& missing) {
  COTERIE_ASSERT(fanout_ > 0 && lacks_locks_for(missing));
  const std::set<std::string> none;
  const std::set<std::string>& keys = has_all_keys() ? none : missing.unknown_keys;
  with_control_ |= missing.needs_control;
  keys_.insert(keys.begin(), keys.end());
  if (!with_all_ && (missing.needs_all || fanout_ >= lock_fanouts_max)) {
    if (plan_.requests.size() > 1) return {Run::Outcome::one_by_one()};
    with_all_ = queues_ = true;
    ++routing_.counters.escalations;
    return {write_step::Retry{}};
  }
  return {write_step::LockMore{keys}};
}

}  // namespace coterie::shard
