// See group_executor.h: the operations of transactions, and those on the catalog and the map.
#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::state {

namespace {

using TransactionStage = GroupTransaction::Stage;

constexpr std::string_view malformed_operation = "ERR malformed shard operation";

// Below level 13 nothing is reserved: a group only says whether it is full already.
std::string room_refusal(const StateData& state, const Lock& lock) {
  if (lock.keys.empty() && !lock.all) return {};
  if (awaits_eviction(state)) return std::string(no_room_before_eviction);
  if (is_out_of_memory(state)) return std::string(out_of_memory_error(state));
  if (state.quotas == nullptr) return {};
  for (const std::string& key : lock.keys) {
    const std::string_view args[] = {key, ""};
    std::string error =
        quota_refusal(state, *command_by_number(number::set), lock.db, args, QuotaMargin::none);
    if (!error.empty()) return error;
  }
  return {};
}

bool has_key_with_deadline(const StateData& state, const Lock& lock) {
  return std::ranges::any_of(lock.keys, [&](const std::string& key) {
    const Record* record = state.keyspace.find(lock.db, KeyPlace(key), state.now_ms);
    return record != nullptr && record->deadline_ms() != no_deadline;
  });
}

Reply retire(StateData& state, const Retire& retire) {
  if (retire.group == control_group || state.shard->map != nullptr)
    return reply_error(malformed_operation);
  if (state.shard->owned.any() || !state.shard->locks.all().empty()) return reply_integer(0);
  if (!state.shard->outboxes.empty() && !COTERIE_MUTANT("shard-feed-retires-with-entries"))
    return reply_integer(0);
  // Only this group knows that others have written during the import.
  if (state.current_import != nullptr && state.current_import->shared) return reply_integer(0);
  shard_for_write(state).retired = true;
  return reply_integer(1);
}

}  // namespace

Reply GroupExecutor::run_operation(const Origin& origin) {
  const std::optional<Operation> operation = operation_of(origin.request);
  if (!operation) return reply_error(malformed_operation);
  if (const auto* change = std::get_if<SetMap>(&*operation)) return set_map(*change);
  if (state_.shard == nullptr) state_.shard = std::make_shared<ShardState>();
  if (const auto* one = std::get_if<Lock>(&*operation)) return lock(origin, *one);
  if (const auto* one = std::get_if<Commit>(&*operation)) return commit(*one);
  if (const auto* one = std::get_if<Finish>(&*operation)) return finish(*one);
  if (const auto* one = std::get_if<Forget>(&*operation)) return forget(*one);
  if (const auto* one = std::get_if<Abort>(&*operation)) return abort(*one);
  if (const auto* one = std::get_if<Await>(&*operation)) return await(origin, *one);
  if (const auto* one = std::get_if<SetCatalog>(&*operation)) return set_catalog(*one);
  if (const auto* one = std::get_if<BeginImport>(&*operation)) return begin_import(state_, *one);
  if (const auto* one = std::get_if<ImportRecords>(&*operation))
    return import_records(state_, *one);
  if (const auto* one = std::get_if<CancelImport>(&*operation)) return cancel_import(state_, *one);
  if (const auto* one = std::get_if<SetShares>(&*operation);
      one && !state_.predates(Old::memory_by_need))
    return set_shares(state_, one->shares);
  if (const auto* one = std::get_if<Retire>(&*operation)) return retire(state_, *one);
  if (auto reply = run_name_operation(state_, *operation)) return *std::move(reply);
  return reply_error(malformed_operation);
}

// None: a key or a slot is not here.
std::optional<LockSet> GroupExecutor::locks_of(const Lock& lock) const {
  const SlotSet& owned = state_.shard->owned;
  LockSet asked;
  for (const std::string& key : lock.keys) {
    const KeyPlace place(key);
    if (!owned[state_.keyspace.slot_of(place)]) return std::nullopt;
    asked.names.push_back(lock_of_key(state_.keyspace, place));
    if (lock.wakes) asked.awaited.push_back(key);
  }
  for (const std::string& name : lock.names) asked.names.push_back(lock_of_name(name));
  asked.slots = lock.slots;
  if (!asked.slots.empty() && (slot_set_of(asked.slots) & ~owned).any()) return std::nullopt;
  if (lock.all) asked.slots = {{0, slots - 1}};
  if (lock.all) asked.slots.push_back(all_names);
  if (lock.import != 0) {
    const SlotRanges* arriving = slots_of_import(state_, lock.import);
    if (arriving == nullptr) return std::nullopt;
    asked.slots.insert(asked.slots.end(), arriving->begin(), arriving->end());
  }
  LockSet ordered;
  ordered.add(asked);
  return ordered;
}

Reply GroupExecutor::refuse_lock(Locked::Outcome outcome) const {
  return encode_answer(Locked{.outcome = outcome, .epoch = state_.shard->epoch});
}

Reply GroupExecutor::lock(const Origin& origin, const Lock& lock) {
  using enum Locked::Outcome;
  const ShardState& shard = *state_.shard;
  if (shard.retired) return refuse_lock(moved);
  if (lock.shared && state_.predates(Old::reads_without_locks)) return refuse_lock(behind);
  if (lock.timestamp != 0 && state_.predates(Old::timestamped_locks)) return refuse_lock(behind);
  if (shard.catalog_version < lock.catalog) return refuse_lock(behind);
  if (time_reset_bars_lock(state_, lock.catalog)) return refuse_lock(aborted);
  if (const auto refusal = refusal_of_names(state_, lock)) return refuse_lock(*refusal);
  const GroupTransaction* known = shard.locks.find(lock.id);
  if (lock.extends ? known == nullptr || known->stage != TransactionStage::holding
                   : known != nullptr)
    return refuse_lock(aborted);
  if (lock.is_home && !lock.extends && lock.home_epoch != shard.epoch &&
      !COTERIE_MUTANT("shard-late-lock-begins"))
    return refuse_lock(stale_epoch);
  const std::optional<LockSet> locks = locks_of(lock);
  if (!locks) return refuse_lock(moved);
  const bool is_free = shard.locks.is_free(lock.id, *locks, lock.shared);
  if (!is_free && (!lock.waits || lock.extends)) return refuse_lock(busy);
  if (!is_free && lock.timestamp != 0) {
    if (const auto barrier = shard.locks.barrier(*locks, lock.timestamp)) {
      return encode_answer(Locked{.outcome = busy,
                                  .epoch = shard.epoch,
                                  .timestamp = barrier->timestamp,
                                  .holder = barrier->holder});
    }
  }
  if (!executor_.rewrites().admits(state_, origin.request))
    return reply_error(rewrite_refused_error);
  if (!lock.extends) {
    shard_for_write(state_).locks.add({.id = lock.id,
                                       .home = lock.home,
                                       .home_epoch = lock.home_epoch,
                                       .is_home = lock.is_home,
                                       .patience_ms = lock.patience_ms,
                                       .locks = *locks,
                                       .shared = lock.shared,
                                       .lock_timestamp = lock.timestamp});
  }
  if (is_free) return grant(lock, *locks, false);
  wait(origin, {line_of("lock", lock.id)}, no_deadline);
  return {};
}

Reply GroupExecutor::grant(const Lock& lock, const LockSet& locks, bool has_waited) {
  ShardState& shard = shard_for_write(state_);
  hear_told_time(state_, lock.told);
  shard.locks.grant(lock.id, locks, state_.now_ms, tick_feed_clock(state_, lock.clock));
  Locked locked{.epoch = shard.epoch, .time_ms = state_.now_ms, .revision = state_.revision};
  const bool tells_seen = !lock.shared || (lock.tells_seen && !state_.predates(Old::backlog_pops));
  if (tells_seen && lock.db < databases) {
    locked.seen.reserve(lock.keys.size());
    for (const std::string& key : lock.keys) locked.seen.push_back(seen(state_, lock.db, key));
  }
  if (lock.shared) return encode_answer(locked);
  note_uses(state_, lock.keys);
  locked.has_waited = has_waited && lock.timestamp != 0;
  locked.told_us = state_.told_us;
  locked.catalog = shard.catalog_version;
  locked.clock = shard.feed_clock;
  locked.feeds_version = shard.feeds_version;
  if (!lock.slots.empty()) locked.feed_rules = encode_feed_rules(state_, shard.feeds_version);
  if (lock.collects) locked.offered = offer_entries(state_, lock);
  if (!lock.slots.empty() && lock.import == 0) locked.creations = encode_recent_creations(state_);
  const GuardOutcome verdict = judge_guards(state_, lock.guards);
  locked.guards_hold = verdict == GuardOutcome::holds;
  locked.guards_in_doubt = verdict == GuardOutcome::in_doubt;
  if (lock.db < databases) {
    locked.may_expire = lock.timestamp != 0 && lock.wakes && has_key_with_deadline(state_, lock);
    if (lock.budget && state_.budget != nullptr) {
      locked.budget = encode_answer(offer_budget(state_, lock, *lock.budget));
    } else {
      locked.no_room = room_refusal(state_, lock);
    }
  }
  locked.fetched = fetch(state_, lock.keys, lock.fetch_bytes, state_.now_ms);
  if ((lock.all || !lock.names.empty()) && !state_.predates(Old::prefix_rules))
    locked.prefix_rules = version_of(state_.keyspace.prefix_rules()) + 1;
  for (const NameQuestion& question : lock.questions)
    locked.name_answers.push_back(name_answer_to(state_, question));
  if (lock.all) locked.owned = ranges_of(shard.owned);
  return encode_answer(locked);
}

void GroupExecutor::grant_waiting() {
  for (const TransactionId& id : state_.shard->locks.waiting()) {
    if (!state_.shard->locks.is_free(id, state_.shard->locks.find(id)->locks)) continue;
    if (state_.shard->locks.find(id)->is_prepared()) {
      resume_prepare(id);
      continue;
    }
    const Waiter* next = state_.waiters.next(0, line_of("lock", id), 0);
    const std::optional<Operation> operation =
        next == nullptr ? std::nullopt : operation_of(CommandView::trusted(next->command.view()));
    const Lock* lock = operation ? std::get_if<Lock>(&*operation) : nullptr;
    // Its slots may have moved while it waited, and its request may have been cancelled.
    const std::optional<LockSet> locks = lock != nullptr ? locks_of(*lock) : std::nullopt;
    const bool is_barred = locks && time_reset_bars_lock(state_, lock->catalog);
    const bool is_granted = locks && !is_barred && state_.shard->locks.is_free(id, *locks);
    if (!is_granted) shard_for_write(state_).locks.remove(id);
    if (lock == nullptr) continue;
    const auto refusal = is_barred ? Locked::Outcome::aborted : Locked::Outcome::moved;
    const Waiter waiter = *next;
    Reply reply;
    if (!is_granted) {
      reply = refuse_lock(refusal);
    } else if (!run_inner_step([&] { reply = grant(*lock, *locks, true); })) {
      shard_for_write(state_).locks.remove(id);
      reply = reply_error(unreadable_value_error);
    }
    executor_.answer(waiter, std::move(reply));
  }
}

void GroupExecutor::end_transaction(const TransactionId& id, Payload parts_to_keep) {
  release(id, std::move(parts_to_keep));
  serve_after({&id, 1});
}

void GroupExecutor::release(const TransactionId& id, Payload parts_to_keep) {
  release_budget(state_, id);
  LockTable& locks = shard_for_write(state_).locks;
  wake_awaiters(locks.find(id)->locks);
  const bool has_slots = !locks.find(id)->locks.slots.empty();
  const bool is_prepared = locks.find(id)->is_prepared();
  parts_to_keep.empty() ? locks.remove(id) : locks.commit(id, std::move(parts_to_keep));
  if (state_.waiters.empty()) return;
  if (const Waiter* waiter = state_.waiters.next(0, line_of("lock", id), 0)) {
    const Vote absent{.outcome = Vote::Outcome::absent, .epoch = state_.shard->epoch};
    executor_.answer(Waiter(*waiter),
                     is_prepared ? encode_vote(absent) : refuse_lock(Locked::Outcome::aborted));
  }
  if (has_slots && std::exchange(slots_left_, false)) interrupt_waiters_of_moved_keys();
}

// Those who waited for single commands go first: they take no time, so they starve nobody.
void GroupExecutor::serve_after(std::span<const TransactionId> released) {
  serve_commands_after(released);
  grant_waiting();
}

void GroupExecutor::serve_commands_after(std::span<const TransactionId> released) {
  if (state_.waiters.empty()) return;
  executor_.serve_waiters();
  for (const TransactionId& id : released) serve_line_of(id);
}

Reply GroupExecutor::commit(const Commit& commit) {
  const GroupTransaction* known = state_.shard->locks.find(commit.id);
  if (known == nullptr && COTERIE_MUTANT("shard-commit-after-abort")) {
    apply_part(commit.id, commit.own, false);
    return encode_answer(Decision{.committed = true});
  }
  if (known == nullptr || !known->is_home || known->stage != TransactionStage::holding)
    return encode_answer(Decision{});
  apply_part(commit.id, commit.own, false);
  const bool others_write =
      std::ranges::any_of(commit.others, [](const Part& part) { return !part.steps.empty(); });
  end_transaction(commit.id, others_write && !COTERIE_MUTANT("shard-decision-not-kept")
                                 ? encode_parts(commit.others)
                                 : Payload());
  return encode_answer(Decision{.committed = true});
}

Reply GroupExecutor::abort(const Abort& abort) {
  const GroupTransaction* known = state_.shard->locks.find(abort.id);
  if (known == nullptr) {
    if (abort.home_epoch >= state_.shard->epoch)
      shard_for_write(state_).epoch = abort.home_epoch + 1;
  } else if (known->stage == TransactionStage::committed) {
    return encode_answer(Decision{true, decode_parts(known->parts).value_or(std::vector<Part>())});
  } else {
    end_transaction(abort.id, {});
  }
  return encode_answer(Decision{});
}

Reply GroupExecutor::finish(const Finish& finish) {
  const GroupTransaction* known = state_.shard->locks.find(finish.id);
  if (known == nullptr || known->stage == TransactionStage::committed) return reply_ok();
  if (known->stage == TransactionStage::holding) apply_part(finish.id, finish.part, true);
  end_transaction(finish.id, {});
  return reply_ok();
}

Reply GroupExecutor::forget(const Forget& forget) {
  for (const TransactionId& id : forget.ids) {
    const GroupTransaction* known = state_.shard->locks.find(id);
    if (known != nullptr && known->stage == TransactionStage::committed)
      shard_for_write(state_).locks.remove(id);
  }
  return reply_ok();
}

Reply GroupExecutor::set_catalog(const SetCatalog& catalog) {
  if (catalog.version <= state_.shard->catalog_version || state_.shard->map != nullptr)
    return reply_ok();
  shard_for_write(state_).group = catalog.group;
  if (!install_catalog(state_, catalog.contents)) return reply_error(malformed_operation);
  shard_for_write(state_).catalog_version = catalog.version;
  executor_.note_users_changed();
  return reply_ok();
}

Reply GroupExecutor::set_map(const SetMap& change) {
  if (state_.shard != nullptr && state_.shard->map == nullptr)
    return reply_error(malformed_operation);
  if (!may_follow(state_.shard != nullptr ? *state_.shard->map : unsharded_map(), change.map))
    return reply_integer(0);
  if (state_.shard == nullptr) {
    if (is_standby(state_))
      return reply_error(
          "ERR a standby cannot become sharded: promote it, or shard a new cluster first");
    if (state_.current_import != nullptr)
      return reply_error("ERR an import is under way: shard the cluster when it has ended");
    state_.shard = std::make_shared<ShardState>();
    state_.shard->group = control_group;
    state_.shard->owned.set();
    state_.shard->catalog_version = 1;
    state_.shard->keeps_names = !state_.predates(Old::names_in_slots);
  }
  shard_for_write(state_).map = std::make_shared<const ShardMap>(change.map);
  share_maxmemory(state_);
  return reply_integer(1);
}

}  // namespace coterie::state
