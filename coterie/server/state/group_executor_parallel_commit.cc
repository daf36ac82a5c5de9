// See group_executor.h: the operations of transactions that take one commit (sharding/parallel_commit.h).
#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/pauses.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/prepare_speculation.h"
#include "coterie/server/state/script_copies.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::state {

namespace {

using VoteOutcome = Vote::Outcome;

Reply short_vote(const StateData& state, VoteOutcome outcome, uint64_t timestamp = 0) {
  return encode_vote({.outcome = outcome, .epoch = state.shard->epoch, .timestamp = timestamp});
}

// nullptr: there is no prepared transaction of this name.
const GroupTransaction* find_prepared(const StateData& state, const TransactionId& id) {
  const GroupTransaction* known = state.shard->locks.find(id);
  return known != nullptr && known->is_prepared() ? known : nullptr;
}

// REQUIRES: it does not wait
Reply vote_given(const StateData& state, const GroupTransaction& transaction) {
  const bool holds = transaction.stage == GroupTransaction::Stage::holding;
  return encode_vote({.outcome = holds ? VoteOutcome::prepared : VoteOutcome::applied,
                      .terms = decode_prepared_part(transaction.parts).terms,
                      .epoch = state.shard->epoch});
}

// `prepared`: nothing but locks can be in their way.
VoteOutcome read_prepare(const StateData& state, const Executor& executor, const Prepare& prepare,
                         std::string_view rest, PrepareCommands& commands) {
  const ShardState& shard = *state.shard;
  if (shard.catalog_version < prepare.catalog) return VoteOutcome::behind;
  // The coordinator has checked the permission for a divided command by its own catalog.
  // Only a speculation refuses all parts of a write to a cluster that begins to bar writers.
  if (shard.retired || shard.map != nullptr || bars_writers(state) || is_paused(state) ||
      time_reset_bars_lock(state, prepare.catalog) ||
      (prepare.indivisible && shard.catalog_version > prepare.catalog))
    return VoteOutcome::needs_speculation;
  LockSet asked;
  if (!prepare.guards.empty()) {
    auto guards = decode_guards(prepare.guards.view());
    if (!guards) return VoteOutcome::needs_speculation;
    commands.guards = *std::move(guards);
  }
  for (const Guard& guard : commands.guards) {
    const KeyPlace place(guard.key);
    if (!shard.owned[state.keyspace.slot_of(place)]) return VoteOutcome::needs_speculation;
    asked.names.push_back(lock_of_key(state.keyspace, place));
  }
  Scope scope;
  std::vector<std::string_view> args;
  while (!rest.empty()) {
    const auto view = CommandView::check(rest);
    const CommandDefinition* command = view ? executor.known(view->command()) : nullptr;
    if (command == nullptr || command->number >= number::routed)
      return VoteOutcome::needs_separating;
    rest.remove_prefix(view->size_bytes());
    commands.views.push_back(*view);
    if (is_publication(*command) && shard.keeps_names) continue;
    view->args(args);
    scope.assign(command_table(), *command, args, shard.keeps_names);
    const Refusal refusal = obstacle_to(state, scope, false).refusal;
    if (refusal != Refusal::none && refusal != Refusal::locked)
      return VoteOutcome::needs_speculation;
    if (may_lack_script_flushes(state, prepare.catalog) && names_new_source(state, scope))
      return VoteOutcome::needs_speculation;
    // A node that knows the feed does not prepare such a command.
    if (state.has(Feature::detailed_feeds) && names_feed(state, view->db(), scope))
      return VoteOutcome::needs_speculation;
    for (const std::string_view key : scope.keys)
      asked.names.push_back(lock_of_key(state.keyspace, KeyPlace(key)));
    for (const std::string& name : scope.names) asked.names.push_back(lock_of_name(name));
    commands.has_names |= !scope.names.empty();
  }
  commands.locks.add(asked);
  return VoteOutcome::prepared;
}

// A short script can leave many steps. Small parts are bounded by the number of clients.
bool has_room_to_keep(const StateData& state, uint64_t bytes) {
  constexpr uint64_t small_bytes_max = 16u << 10;
  if (bytes <= small_bytes_max) return true;
  for (const auto& [id, other] : state.shard->locks.all()) bytes += other.parts.size();
  return bytes <= (state.has(Feature::bounded_outboxes) ? working_bytes_of_group(state)
                                                        : working_bytes(state));
}

GroupTransaction record_of(const Prepare& prepare) {
  return {.id = prepare.id, .patience_ms = prepare.patience_ms, .timestamp = prepare.timestamp};
}

}  // namespace

Reply GroupExecutor::run_parallel_commit(const Origin& origin) {
  const std::optional<ParallelCommitOperation> operation =
      parallel_commit_operation_of(origin.request);
  if (!operation ||
      (std::holds_alternative<Delegate>(*operation) && state_.predates(Old::delegated_verdicts)))
    return reply_error("ERR malformed shard operation");
  if (state_.shard == nullptr) state_.shard = std::make_shared<ShardState>();
  if (const auto* one = std::get_if<Prepare>(&*operation)) return begin_prepare(origin, *one);
  if (const auto* one = std::get_if<FinishPrepared>(&*operation)) return finish_prepared(*one);
  if (const auto* one = std::get_if<Poll>(&*operation)) return poll(*one);
  if (const auto* one = std::get_if<Delegate>(&*operation)) return delegate(*one);
  return withdraw(std::get<Withdraw>(*operation));
}

Reply GroupExecutor::begin_prepare(const Origin& origin, const Prepare& prepare) {
  PrepareCommands commands;
  const VoteOutcome outcome =
      read_prepare(state_, executor_, prepare, origin.request.arg(1), commands);
  if (outcome != VoteOutcome::prepared) return short_vote(state_, outcome);
  const ShardState& shard = *state_.shard;
  const auto own = std::ranges::find(prepare.participants, shard.group, &Participant::group);
  if (own == prepare.participants.end() || shard.locks.find(prepare.id) != nullptr)
    return short_vote(state_, VoteOutcome::needs_speculation);
  if (own->epoch != shard.epoch && !COTERIE_MUTANT("shard-late-stage-votes"))
    return short_vote(state_, VoteOutcome::stale_epoch);
  if (!executor_.rewrites().admits(state_, origin.request))
    return reply_error(rewrite_refused_error);
  if (shard.locks.is_free(prepare.id, commands.locks))
    return vote(origin, prepare, commands, false);
  bool may_wait = true;
  uint64_t highest = 0;
  for (const GroupTransaction* other : shard.locks.rivals(commands.locks)) {
    // One that a resolver has counted may wait for a group that is down.
    may_wait =
        may_wait && other->is_prepared() && !other->counted && other->timestamp < prepare.timestamp;
    highest = std::max(highest, other->timestamp);
  }
  if (!may_wait && !COTERIE_MUTANT("shard-stage-waits-for-any-rank"))
    return short_vote(state_, VoteOutcome::busy, highest);
  GroupTransaction waiting = record_of(prepare);
  waiting.locks = std::move(commands.locks);
  waiting.parts = encode_prepared_part({prepare.participants});
  shard_for_write(state_).locks.add(std::move(waiting));
  wait(origin, {line_of("lock", prepare.id)}, no_deadline);
  return {};
}

// Its request may have been cancelled, and anything may have changed while it waited.
void GroupExecutor::resume_prepare(const TransactionId& id) {
  const PreparedPart kept = decode_prepared_part(state_.shard->locks.find(id)->parts);
  shard_for_write(state_).locks.remove(id);
  const Waiter* next = state_.waiters.next(0, line_of("lock", id), 0);
  if (next == nullptr) return;
  const Waiter waiter = *next;
  const Origin origin{waiter.session, waiter.number, CommandView::trusted(waiter.command.view())};
  const std::optional<ParallelCommitOperation> operation =
      parallel_commit_operation_of(origin.request);
  const Prepare* prepare = operation ? std::get_if<Prepare>(&*operation) : nullptr;
  if (prepare == nullptr) return;  // a client has named a key like the line
  PrepareCommands commands;
  const VoteOutcome outcome =
      read_prepare(state_, executor_, *prepare, origin.request.arg(1), commands);
  Reply reply;
  if (outcome != VoteOutcome::prepared) {
    reply = short_vote(state_, outcome);
  } else if (!run_inner_step([&] { reply = vote(origin, *prepare, commands, true); })) {
    reply = short_vote(state_, VoteOutcome::needs_speculation);
  }
  executor_.answer(waiter, std::move(reply));
  if (!kept.is_delegated || find_prepared(state_, id) == nullptr) return;
  decide(id, kept.terms);
  serve_commands_after({&id, 1});  // the caller goes on with the transactions behind it
}

Reply GroupExecutor::vote(const Origin& origin, const Prepare& prepare, PrepareCommands& commands,
                          bool has_waited) {
  SpeculatedPrepare tried =
      speculate_prepare(state_, executor_, prepare, commands, {origin.session, origin.number});
  Vote& given = tried.vote;
  if (given.outcome != VoteOutcome::prepared) return short_vote(state_, given.outcome);
  if (!tried.undeclared.names.empty()) {
    std::ranges::sort(tried.undeclared.names);
    for (const GroupTransaction* other : state_.shard->locks.rivals(tried.undeclared)) {
      if (other->timestamp <= prepare.timestamp) return short_vote(state_, VoteOutcome::busy);
    }
    commands.locks.add(tried.undeclared);
  }
  GroupTransaction holder = record_of(prepare);
  holder.since_ms = state_.now_ms;
  holder.clock = tick_feed_clock(state_);
  holder.locks = std::move(commands.locks);
  given.terms.clock = holder.clock + 1;
  given.epoch = state_.shard->epoch;
  given.is_urgent |= has_waited;
  std::vector<Part> own(1);
  own[0].steps = std::move(tried.steps);
  holder.parts = encode_prepared_part({prepare.participants, given.terms, prepare.indivisible,
                                       own[0].steps.empty() ? Payload() : encode_parts(own)});
  if (!has_room_to_keep(state_, holder.parts.size()))
    return short_vote(state_, VoteOutcome::needs_speculation);
  shard_for_write(state_).locks.hold(std::move(holder));
  reserve_budget(state_, prepare.id, tried.growth);
  return encode_vote(given);
}

Reply GroupExecutor::poll(const Poll& poll) {
  const GroupTransaction* known = find_prepared(state_, poll.id);
  if (known == nullptr) {
    if (poll.epoch >= state_.shard->epoch) shard_for_write(state_).epoch = poll.epoch + 1;
  } else if (known->stage == GroupTransaction::Stage::waiting) {
    end_transaction(poll.id, {});
  } else {
    Reply given = vote_given(state_, *known);
    shard_for_write(state_).locks.count(poll.id);
    return given;
  }
  return short_vote(state_, VoteOutcome::absent);
}

Reply GroupExecutor::withdraw(const Withdraw& withdraw) {
  const GroupTransaction* known = find_prepared(state_, withdraw.id);
  if (known == nullptr) return short_vote(state_, VoteOutcome::absent);
  if (known->stage == GroupTransaction::Stage::committed ||
      (known->counted && !COTERIE_MUTANT("shard-counted-vote-withdrawn")))
    return vote_given(state_, *known);
  end_transaction(withdraw.id, {});
  return short_vote(state_, VoteOutcome::withdrawn);
}

// False: the transaction has ended before.
bool GroupExecutor::carry_out(const CommitDecision& decision) {
  const GroupTransaction* known = find_prepared(state_, decision.id);
  if (known == nullptr || known->stage == GroupTransaction::Stage::committed) return false;
  // The vote has invalidated the cached keys, and nobody has read them since.
  const bool lists =
      state_.activity != nullptr && std::exchange(state_.activity->lists_accesses, false);
  Payload kept;
  if (decision.commits && known->stage == GroupTransaction::Stage::holding) {
    PreparedPart prepared = decode_prepared_part(known->parts);
    apply_part(decision.id, part_of(prepared, decision), true);
    if (!COTERIE_MUTANT("shard-applied-vote-not-kept"))
      kept = encode_prepared_part({std::move(prepared.participants), decision.terms});
  }
  release(decision.id, std::move(kept));
  if (lists) state_.activity->lists_accesses = true;
  return true;
}

// Those who wait are served last, so that none of them meets a lock that this request releases.
Reply GroupExecutor::finish_prepared(const FinishPrepared& finish_prepared) {
  std::vector<TransactionId> ended;
  ended.reserve(finish_prepared.decisions.size());
  for (const CommitDecision& decision : finish_prepared.decisions) {
    if (carry_out(decision)) ended.push_back(decision.id);
  }
  serve_after(ended);
  return forget({finish_prepared.forgets});
}

// REQUIRES: it holds its locks
void GroupExecutor::decide(const TransactionId& id, const Terms& others) {
  const Terms own = decode_prepared_part(find_prepared(state_, id)->parts).terms;
  const Terms votes[] = {own,
                         COTERIE_MUTANT("distance-delegate-ignores-other-votes") ? own : others};
  carry_out(decision_of(id, votes));
}

Reply GroupExecutor::delegate(const Delegate& delegate) {
  const GroupTransaction* known = find_prepared(state_, delegate.id);
  if (known == nullptr || known->stage == GroupTransaction::Stage::committed) return reply_ok();
  if (known->stage == GroupTransaction::Stage::holding) {
    decide(delegate.id, delegate.others);
    serve_after({&delegate.id, 1});
  } else {
    PreparedPart kept = decode_prepared_part(known->parts);
    kept.terms = delegate.others;
    kept.is_delegated = true;
    shard_for_write(state_).locks.set_parts(delegate.id, encode_prepared_part(kept));
  }
  return reply_ok();
}

}  // namespace coterie::state
