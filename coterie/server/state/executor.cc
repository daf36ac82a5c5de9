// See executor.h.
#include "coterie/server/state/executor.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/random.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/changes/sync_marks.h"
#include "coterie/server/state/commands/admin/backup_times.h"
#include "coterie/server/state/commands/admin/erasure_requests.h"
#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/commands/publish.h"
#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/containers/reclaim_pace.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/jobs.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/pauses.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/salvage.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/slot_keys.h"
#include "coterie/server/state/sharding/speculation.h"
#include "coterie/server/state/standby_commands.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/time_reset.h"
#include "coterie/server/state/write_watch.h"

namespace coterie::state {

namespace {

inline bool refuse_arity(const CommandDefinition& command, std::span<const std::string_view> args,
                         uint16_t feature_level, ReplyBuilder& reply) {
  if (arity_fits(command, args.size() + command.name_words, feature_level)) return false;
  reply.error(fmt::format("ERR wrong number of arguments for '{}' command", command.name));
  return true;
}

inline void fill_for_reading(Execution::Context& context, const StateData& state) {
  context.state = &state;
  context.keyspace = &state.keyspace;
  context.now_ms = state.now_ms;
  context.feature_level = state.feature_level;
  context.settings = &state.settings;
  context.event_classes = state.settings.notify_keyspace_events;
  context.activity = state.activity;
}

void reply_done(const Result<void>& done, ReplyBuilder& reply) {
  done ? reply.simple("OK") : reply.error(done.error().message);
}

// At most this much of the record is in the reply, with its name, which BLPOP answers too. A pop of one element
// from a large queue would otherwise copy the path to it, for an Undo.
uint64_t answerable_bytes(const Execution& x, const Record& record, uint64_t safe_bytes) {
  constexpr uint64_t framing_bytes = 64;
  const uint64_t all = Keyspace::record_bytes(record);
  const CommandDefinition& command = x.command();
  const bool pops_first = command.needs == Needs::first_elements;
  if (all <= safe_bytes || !record.value.is(ValueType::list) || record.value.is_stored() ||
      (!pops_first && command.needs != Needs::last_elements) ||
      (x.args().size() > 1 && !command.has(flag_blocking)))
    return all;
  const ListValue& list = record.value.list();
  return framing_bytes + record.key().size() + list.at(pops_first ? 0 : list.size() - 1).size();
}

// Whether the keys of a command hold so much that its reply might not take it all.
bool may_take_too_much(const StateData& state, Execution& x) {
  // A speculation does not have the large values, which stay with their owners.
  if (x.context().speculation != nullptr) return true;
  const CommandDefinition& command = x.command();
  const uint64_t safe_bytes = x.reply().room() / 5;  // a reply adds framing, and prints scores
  uint64_t bytes = (command.flags & flag_needs_streams) != 0 ? streams::repeated_bytes_max(x) : 0;
  if (bytes + state.keyspace.footprint().nominal <= safe_bytes) return false;
  const auto add = [&](std::string_view key) {
    if (const Record* record = state.keyspace.find(x.db(), KeyPlace(key), state.now_ms))
      bytes += answerable_bytes(x, *record, safe_bytes);
  };
  if (const KeyRange range = plain_key_range(command.keys); range.whole && range.last == 1) {
    add(x.arg(0));
    return bytes > safe_bytes;
  }
  std::vector<std::string_view> words(command.name_words);
  words.insert(words.end(), x.args().begin(), x.args().end());
  for (const size_t place : find_keys(command.keys, words).value_or(std::vector<size_t>{}))
    add(words[place]);
  return bytes > safe_bytes;
}

// A client has one waiting request at most, so the small ones are bounded by the number of clients.
bool has_room_to_wait(const StateData& state, const CommandView& request, size_t keys) {
  uint64_t bytes = waiting_bytes(request.size_bytes(), keys);
  if (state.predates(Old::memory_limits) || bytes <= small_waiting_bytes_max) return true;
  // Many small ones may fill a group's part, and would then leave no room for any other.
  const bool has_part = state.shard != nullptr && state.has(Feature::bounded_outboxes);
  state.waiters.visit(0, [&](const Waiter& waiter) {
    const uint64_t own = waiting_bytes(waiter.command.size(), waiter.keys.size());
    if (!has_part || own > small_waiting_bytes_max) bytes += own;
    return true;
  });
  return bytes <= (has_part ? working_bytes_of_group(state) : working_bytes(state));
}

void count_catalog_change(StateData& state, const CommandDefinition& command) {
  if (state.shard->map == nullptr || !command.has(trait_changes_catalog)) return;
  ShardState& shard = shard_for_write(state);
  ++shard.catalog_version;
  if (command.has(trait_flushes_scripts)) ++shard.script_flushes;
}

bool answers_with_data(const CommandDefinition& command) {
  const auto is_read = [](const KeySpecification& keys) { return (keys.flags & key_access) != 0; };
  return (command.flags & flag_write) != 0 && std::ranges::any_of(command.keys, is_read);
}

// False: the command is refused.
bool has_room_for_values(Execution& x) {
  const StateData& state = x.state();
  if (state.stored_values != nullptr) {
    make_room_between_keys(state.stored_values.get(),
                           x.command().has(flag_write) ? x.context().writable : nullptr);
  }
  if (!state.settings.tiering || x.argc() < 2) return true;
  const uint64_t bytes = storable_bytes_of_keys(state, x.command(), x.db(), x.args());
  if (bytes <= tiered_bytes_of_command_max(state)) return true;
  x.reply().error(fmt::format(
      "OOM the values of these keys take {} bytes, and with tiering one command may read {}: name "
      "fewer keys at a time",
      bytes, tiered_bytes_of_command_max(state)));
  return false;
}

bool may_grow_indexes(const Execution& x) {
  const CommandDefinition& command = x.command();
  if (x.keyspace().indexes().empty() || !x.has(Feature::charged_indexing) ||
      !may_feed_indexes(command))
    return false;
  const KeyRange range = plain_key_range(command.keys);
  return !range.whole || range.last != 1 || x.keyspace().indexes_covering(x.arg(0)) > 0;
}

void run_with_pins(Execution& x) {
  const auto pins = pin_named_values(x.state(), x.command(), x.db(), x.args());
  x.command().run(x);
}

void run_on_stored_values(Execution& x) {
  StoredValues& values = *x.state().stored_values;
  if (values.salvage != nullptr) return values.salvage->run(x, run_with_pins);
  if (!values.has_unknown() || !uses_unknown_value(x)) return run_with_pins(x);
  if (values.trap.is_set()) values.trap.spring();
  x.reply().error(lost_value_error);
}

inline void call_handler(Execution& x) {
  const StateData* state = x.context().state;
  state != nullptr && state->stored_values != nullptr ? run_on_stored_values(x)
                                                      : x.command().run(x);
}

// Null: no Redis follows this node, or the command does not change the data that it follows.
SyncMarks* collector_of(Execution& x) {
  const Execution::Context& context = x.context();
  if (context.writable == nullptr || context.state == nullptr) return nullptr;
  const StateData& state = *context.state;
  SyncMarks* marks = state.observer != nullptr ? state.observer->sync_marks : nullptr;
  if (marks == nullptr || !marks->collects()) [[likely]]
    return nullptr;
  const bool is_followed = context.writable == &state.keyspace && context.speculation == nullptr &&
                           !context.holds_expiry && context.now_ms == state.now_ms &&
                           (state.shard == nullptr || state.shard->owned.all());
  return is_followed ? marks : nullptr;
}

[[gnu::noinline]] void call_handler_for_followers(Execution& x, SyncMarks& marks) {
  std::optional<BulkCommandWatch> watch = BulkCommandWatch::before(x);
  const size_t reply_begin = x.reply().size();
  call_handler(x);
  if (!watch || x.reply().too_large() || x.reply().view().substr(reply_begin).starts_with('-'))
    return;
  if (const auto command = std::move(*watch).after(x)) marks.add(command);
}

[[gnu::cold]] void replay_handler(Execution& x) {
  const std::span<const std::string_view> given = x.args();
  const auto place = replay::place_of_later_option(x.command().name, given, x.feature_level());
  if (!place) return call_handler(x);
  std::vector<std::string_view> understood(given.begin(), given.end());
  understood[*place] = "";
  x.use_args(understood);
  call_handler(x);
  x.use_args(given);
}

// An import brings no indexes, so they may be defined while it runs.
bool leaves_import_alone(const CommandDefinition& command) {
  return command.kind == CommandClass::internal ||
         (command.has(trait_of_indexes) && command.reach == Reach::control);
}

}  // namespace

Execution::Context reading_context(const StateData& state) {
  Execution::Context context = blank_context;
  fill_for_reading(context, state);
  return context;
}

bool may_feed_indexes(const CommandDefinition& command) {
  if (!command.has(flag_write) || command.keys.empty()) return false;
  if (command.family == Family::hash || command.family == Family::json) return true;
  return (command.family == Family::generic || command.family == Family::server) &&
         (command.has(flag_denyoom) || command.quota == QuotaUse::renamed_key ||
          command.quota == QuotaUse::moved_key);
}

void run_function(Execution& execution) {
  const Executor* executor = execution.context().executor;
  if (executor != nullptr && execution.command().has(flag_write) && executor->refuses_writes() &&
      (is_standby(execution.state()) || !leaves_import_alone(execution.command())))
    return execution.reply().error(barred_write_error(execution.state()));
  if (executor != nullptr && execution.command().has(flag_write) &&
      executor->pauses(execution.command()))
    return execution.reply().error(paused_error);
  Speculation* speculation = execution.context().speculation;
  speculation == nullptr ? run_handler(execution) : speculation->execute(execution);
}

void run_handler(Execution& execution) {
  ReplyBuilder& reply = execution.reply();
  const size_t before = reply.size();
  const CommandDefinition& command = execution.command();
  if (execution.context().journal != nullptr && refuse_write_to_feed(execution)) return;
  if (execution.context().state != nullptr && !has_room_for_values(execution)) return;
  const Keyspace* changed = execution.context().writable;
  tell_write_watcher(execution);
  const uint64_t bytes_before = changed != nullptr ? changed->memory_bytes() : 0;
  const size_t pieces_before = reclaim_backlog();
  if (command.run == nullptr) {
    reply.error(fmt::format("ERR unknown command '{}'", command.name));
  } else if (!execution.has(Feature::baseline)) {
    replay_handler(execution);
  } else if (SyncMarks* marks = collector_of(execution)) {
    call_handler_for_followers(execution, *marks);
  } else {
    call_handler(execution);
  }
  if (reclaim_backlog() > 0 && execution.context().state != nullptr) {
    const uint64_t bytes = changed != nullptr ? changed->memory_bytes() : 0;
    pace_reclaiming(pieces_before, static_cast<int64_t>(bytes - bytes_before),
                    working_bytes(execution.state()));
  }
  COTERIE_ASSERT(reply.size() > before || execution.replies_later());
}

void run_read(const StateData& state, std::optional<uint64_t> chance,
              const CommandDefinition& command, uint8_t db, std::span<const std::string_view> args,
              ReplyBuilder& reply, LargeReplyUse* large, Executor* executor, uint32_t user) {
  if (refuse_arity(command, args, state.feature_level, reply)) return;
  if (command.number == number::revisions) {
    reply.array(args.size());
    for (std::string_view key : args) {
      const bool elsewhere =
          state.shard != nullptr && !state.shard->owned[state.keyspace.slot_of(key)];
      reply.integer(elsewhere ? 0 : static_cast<int64_t>(seen(state, db, key)));
    }
    return;
  }
  if (command.number == number::keys_in_slot) return reply_keys_in_slot(state, db, args, reply);
  if (class_of_request(command, args) != CommandClass::read && command.reach != Reach::script) {
    return reply.error(fmt::format("ERR '{}' does not read the state", command.name));
  }
  if (!is_known_at(command, state.feature_level)) {  // as through the log, but there is more to say
    return reply.error(
        fmt::format("ERR '{}' can be used when all nodes run this version", command.name));
  }
  reply.limit_to(working_bytes(state));
  Execution execution(blank_context, command, db, args, reply);
  Execution::Context& context = execution.context();
  fill_for_reading(context, state);
  if (chance) context.chance = *chance;
  context.large = large;
  context.executor = executor;
  if (executor != nullptr) {
    context.speculation = executor->speculation();
    context.clock = &executor->clock();
    // A command across groups is split into reads and writes.
    context.holds_expiry = executor->is_importing() && state.shard != nullptr;
  }
  context.user = user;
  if (large != nullptr && large->only_cost) context.activity = nullptr;  // it is executed again
  run_function(execution);
}

Executor::Executor(StateData& state, ApplyEffects& effects, Speculation* speculation)
    : state_(state),
      effects_(effects),
      speculation_(speculation),
      entry_seed_(mix_seed(state.applied.value, static_cast<uint64_t>(state.now_ms))) {}

const CommandDefinition* Executor::known(uint16_t number) const {
  const CommandDefinition* command = commands_.by_number(number);
  return command != nullptr && is_known_at(*command, state_.feature_level) ? command : nullptr;
}

Execution::Context Executor::context(const CommandDefinition& command) {
  Execution::Context context = blank_context;
  fill_context(context, command);
  return context;
}

void Executor::fill_context(Execution::Context& context, const CommandDefinition& command) {
  fill_for_reading(context, state_);
  context.user = user_;
  context.speculation = speculation_;
  context.holds_expiry = in_import_;
  if (command.kind == CommandClass::read) return;
  context.executor = this;
  context.clock = &clock_;
  context.writable = &state_.keyspace;
  context.revision = &state_.revision;
  context.published = &effects_.published;
  context.journal = journal();
  context.pushed = state_.waiters.empty() ? nullptr : &pushed_;
  if (!state_.predates(Old::creations)) context.creations = &state_.creations;
  // At level 2 only reads took one, and each moves those behind it.
  if (!state_.predates(Old::chance_in_writes)) context.chance = *next_chance();
}

// From the place in the log, so that it is the same on every replica.
std::optional<uint64_t> Executor::next_chance() {
  if (state_.predates(Old::chance_in_reads)) return std::nullopt;
  if (fixed_chance_) return fixed_chance_;
  return mix_seed(entry_seed_, chances_++);
}

Reply Executor::execute(SessionId session, uint64_t number, const CommandView& request) {
  if (state_.told_us != 0 && speculation_ == nullptr) keep_up_with_told_time(state_);
  clock_.begin_request();
  request.args(args_);
  script_left_group_ = false;
  if (!state_.predates(Old::script_kills)) script_terms_.begin_request(session);
  ReplyBuilder reply(64, working_bytes(state_));
  const CommandDefinition* command = known(request.command());
  if (state_.users != nullptr && command != nullptr) {
    const Caller caller = request.caller();
    if (refuse_request(state_, caller, *command, request.db(), args_, reply)) return reply.take();
    user_ = caller.user;
  }
  if (speculation_ == nullptr && !rewrites_.admits(state_, request))
    return reply_error(rewrite_refused_error);
  if (command == nullptr) {
    COTERIE_COVERAGE_MARK("apply: a command this version does not know");
    reply.error(fmt::format("ERR unknown command number {}", request.command()));
  } else if (command->number == number::cancel_request) {
    cancel(session, request.db(), args_, reply);
  } else if (command->number == accept_reservation_number) {
    accept_reservation(session, args_, reply);
  } else if (command->number == number::count_subscribers) {
    count_subscribers(state_, session, args_, reply);
  } else if (command->number == number::drop_subscribers) {
    drop_subscribers(state_, args_, reply);
  } else if ((command->flags & flag_denyoom) != 0 && command->number != number::once &&
             is_out_of_memory(state_) && needs_memory(*command, args_, state_.feature_level)) {
    reply.error(out_of_memory_error(state_));
    if (state_.observer != nullptr && state_.observer->interested())
      state_.observer->refused(*command, out_of_memory_error(state_));
  } else if (command->kind == CommandClass::blocking &&
             arity_fits(*command, args_.size() + command->name_words)) {
    const Observation observation(state_.observer, *command, request.db(), args_, reply);
    Execution::Context with_leave = context(*command);
    with_leave.may_block = speculation_ == nullptr;
    Execution execution(with_leave, *command, request.db(), args_, reply);
    run_write(execution);
    const auto& asked = execution.blocking_request();
    if (asked && has_room_to_wait(state_, request, asked->keys.size())) {
      wait(session, number, request, *asked);
      return {};
    }
    if (asked) reply.error(no_room_to_wait_error);
  } else {
    run(*command, request.db(), args_, reply);
  }
  return reply.take();
}

void Executor::execute_step(const CommandDefinition& command, const CommandView& request,
                            uint64_t chance, ReplyBuilder& reply) {
  std::vector<std::string_view> args;
  request.args(args);
  user_ = request.caller().user;
  fixed_chance_ = chance;
  run(command, request.db(), args, reply);
  fixed_chance_.reset();
}

void Executor::run(const CommandDefinition& command, uint8_t db,
                   std::span<const std::string_view> args, ReplyBuilder& reply) {
  if (refuse_arity(command, args, state_.feature_level, reply)) return;
  const Observation observation(state_.observer, command, db, args, reply);
  if (command.kind == CommandClass::internal && is_standby(state_) && refuses_writes() &&
      changes_copied_rules(command, args))
    return reply.error(standby_error);
  if (state_.shard != nullptr) [[unlikely]]
    count_catalog_change(state_, command);
  if (speculation_ != nullptr && command.kind == CommandClass::internal) [[unlikely]]
    speculation_->note_control_command(command, args);
  switch (command.number) {
    case number::exec:
      return run_transaction(command, args, reply);
    case number::once:
      return run_once(command, db, args, reply);
    case number::fence:
      return run_fence(command, db, args, reply);
    case number::configure:
      return reply_done(state_.settings.set(args, state_.feature_level), reply);
    case number::configure_at_start:
      return reply_done(state_.settings.set_at_start(args, state_.feature_level), reply);
    case number::change_users:
      if (change_users(state_, args, reply)) announce_new_users();
      return;
    case apply_eventual_number:
    case deliver_eventual_number:
    case mark_eventual_number:
      in_eventual_ = true;
      run_eventual(command, args, reply);
      in_eventual_ = false;
      return;
    case import_record_number:
      return run_import_record(args, reply);
    case import_number:
      return run_import(args, reply);
    case change_limits_number:
      return change_limits(state_, args, reply);
    case change_drains_number: {
      const Result<bool> before = state_.settings.drains.change(args);
      return before ? reply.integer(*before ? 1 : 0) : reply.error(before.error().message);
    }
    case change_pause_number:
      return change_pause(state_, args, reply);
    case change_job_number:
      return change_job(state_, args, reply);
    case change_prefixes_number:
      return change_prefixes(state_, args, reply);
    case record_backup_number:
      return record_backup(state_, args, reply);
    case ask_erasure_number:
      return ask_erasure(state_, reply);
    case release_replies_number:
      return reply.simple("OK");
    case sync_mark_number:
      return apply_sync_mark(state_, args, reply);
    case follow_clocks_number:
    case ask_time_reset_number:
      return ask_time_reset(state_, reply);
    default:
      return run_data(command, db, args, reply);
  }
}

void Executor::run_data(const CommandDefinition& command, uint8_t db,
                        std::span<const std::string_view> args, ReplyBuilder& reply) {
  const CommandClass kind =
      command.kind == CommandClass::internal ? class_of_request(command, args) : command.kind;
  if (kind == CommandClass::read || command.number == number::revisions ||
      command.number == number::keys_in_slot) {
    return run_read(state_, next_chance(), command, db, args, reply, nullptr, this, user_);
  }
  if (kind != CommandClass::write && kind != CommandClass::blocking) {
    return reply.error(fmt::format("ERR '{}' cannot be executed from the log", command.name));
  }
  Execution execution(blank_context, command, db, args, reply);
  fill_context(execution.context(), command);
  run_write(execution);
}

bool Executor::refuses_writes() const {
  const bool is_committed_step = fixed_chance_.has_value();
  if (!bars_writers(state_) || in_import_ || is_committed_step) return false;
  // A write of EVENTUAL has been acknowledged.
  return !in_eventual_ ||
         (is_standby(state_) && !state_.current_import->owner.starts_with(draining_owner_prefix));
}

bool Executor::pauses(const CommandDefinition& write) const {
  return is_paused(state_) && write.kind != CommandClass::internal && !write.has(flag_keeps_data) &&
         !in_import_ && !in_eventual_ && !fixed_chance_;
}

void Executor::run_write(Execution& x) {
  if (state_.current_import == nullptr || state_.shard == nullptr || is_standby(state_)) [[likely]]
    return run_guarded_write(x);
  const Revision before = state_.revision;
  run_guarded_write(x);
  if (!in_import_ && state_.revision != before && x.command().reach != Reach::control)
    set_import_shared(state_, true);
  if (in_import_ && x.command().has(trait_flushes_all_keys) && state_.shard->map == nullptr)
    set_import_shared(state_, false);
}

void Executor::run_guarded_write(Execution& x) {
  const CommandDefinition& command = x.command();
  if (state_.quotas != nullptr && !is_standby(state_)) {  // its primary has checked them
    const QuotaMargin margin = in_transaction_ ? QuotaMargin::allowance : QuotaMargin::none;
    const std::string error = quota_refusal(state_, command, x.db(), x.args(), margin);
    if (!error.empty()) return x.reply().error(error);
  }
  // Scripts have an Undo of their own.
  const bool guarded = !state_.predates(Old::memory_limits) &&
                       (command.flags & flag_denyoom) == 0 && answers_with_data(command) &&
                       command.family != Family::scripting && x.reply().size() == 0 &&
                       may_take_too_much(state_, x);
  // A committed step sees no limits, and is charged as a whole (group_executor_steps.cc).
  const bool is_committed = fixed_chance_ && data_limit_bytes(state_) == 0;
  const bool is_acknowledged = in_eventual_ || is_standby(state_);
  const bool feeds_indexes = !is_committed && may_grow_indexes(x);
  std::optional<IndexCharge> charge;
  if (feeds_indexes) {
    charge.emplace(state_, state_.keyspace,
                   is_acknowledged ? IndexCharge::Excess::deferred : IndexCharge::Excess::refused);
  }
  const bool may_be_refused = feeds_indexes && !is_acknowledged;
  if (!guarded && !may_be_refused) return run_function(x);
  std::optional<Undo> undo;
  begin_undo(undo);
  x.context().undo = &*undo;
  run_function(x);
  x.context().undo = nullptr;
  const std::string refusal = may_be_refused ? charge->refusal() : "";
  if (refusal.empty() && !(guarded && x.reply().too_large())) return;
  roll_back(*undo);
  if (may_be_refused) charge->ask_again();
  x.reply().take();
  x.reply().error(refusal.empty() ? reply_refused_error(x.reply().bytes_max()) : refusal);
}

void Executor::begin_undo(std::optional<Undo>& undo) {
  undo.emplace(state_, effects_, pushed_, feeds_.journal(),
               speculation_ != nullptr ? speculation_->steps() : 0);
  undo->stand_within(speculation_undo_);
}

void Executor::roll_back(Undo& undo) {
  undo.roll_back();
  if (speculation_ != nullptr) speculation_->keep_steps(undo.steps_count());
  const size_t messages = effects_.published.size() - published_before_;
  published_sums_.resize(std::min(published_sums_.size(), messages));
}

bool Executor::has_published_too_much() {
  constexpr uint64_t bytes_of_any_message = 128;
  if (state_.predates(Old::memory_limits)) return false;
  const auto messages = std::span(effects_.published).subspan(published_before_);
  uint64_t bytes = published_sums_.empty() ? 0 : published_sums_.back();
  for (const Published& one : messages.subspan(published_sums_.size())) {
    bytes += bytes_of_any_message + one.channel.size() + one.message.size();
    published_sums_.push_back(bytes);
  }
  return bytes > working_bytes(state_);
}

}  // namespace coterie::state
