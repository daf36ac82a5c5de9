// The commands that the core executes itself (executor.h): EXEC, ONCE and FENCE, which wrap others.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/features.h"
#include "coterie/base/random.h"
#include "coterie/server/script/characters.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/data/pauses.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/speculation.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"
#include "coterie/server/state/write_watch.h"

namespace coterie::state {

namespace {

// Digits only, up to 2^63 - 1, so that it is an integer for every client.
std::optional<uint64_t> parse_number(std::string_view text) {
  uint64_t value = 0;
  if (!parse_unsigned(text, value) || value > INT64_MAX) return std::nullopt;
  return value;
}

bool begins_with_rollback(std::string_view commands) {
  const auto first = CommandView::check(commands);
  return first && first->command() == number::onerror && first->argc() == 1 &&
         same_word(first->arg(0), "rollback");
}

constexpr size_t error_bytes = 256;
constexpr size_t refusal_bytes = 144;  // enough to say that a reply is too large

// What is kept free for each of `count` commands, so that it can still answer with an error. In a
// long transaction that is less, so that half of the room is left for large replies. 0: there are
// too many commands to keep enough for each.
size_t reserve_of_each(const ReplyBuilder& whole, size_t count) {
  const size_t bytes = std::min(error_bytes, whole.room() / 2 / std::max<size_t>(count, 1));
  return bytes >= refusal_bytes ? bytes : 0;
}

// What commands can change besides keys, which an Undo does not restore.
struct SavedTables {
  explicit SavedTables(const StateData& state)
      : once(state.once),
        fences(state.fences),
        scripts(state.scripts),
        libraries(state.libraries),
        settings(state.settings),
        users(state.users),
        views(state.views) {}

  void restore(StateData& state) {
    state.once = std::move(once);
    state.fences = std::move(fences);
    state.scripts = std::move(scripts);
    state.libraries = std::move(libraries);
    state.settings = std::move(settings);
    state.users = std::move(users);
    state.views = std::move(views);
  }

  OnceTable once;
  FenceTable fences;
  ScriptCache scripts;
  Libraries libraries;
  ClusterSettings settings;
  std::shared_ptr<const Users> users;
  std::shared_ptr<const ViewLeases> views;
};

// Of the command that is carried out in the end, within ONCE and FENCE. REQUIRES: state.quotas
std::string innermost_quota_refusal(const StateData& state, const CommandDefinition& command,
                                    uint8_t db, std::span<const std::string_view> args,
                                    QuotaMargin margin) {
  if (!holds_a_command(command)) return quota_refusal(state, command, db, args, margin);
  const auto words = args.subspan(std::min(args.size(), arguments_before_nested));
  const Request inner = innermost_request(command_table(), {command_table().find(words), words});
  if (inner.command == nullptr || !is_known_at(*inner.command, state.feature_level)) return {};
  return quota_refusal(state, *inner.command, db, inner.words.subspan(inner.command->name_words),
                       margin);
}

// Why a transaction with this command may not begin; empty: it may.
std::string queued_quota_refusal(const StateData& state, const CommandView& queued) {
  if (state.quotas == nullptr) return {};
  const CommandDefinition* command = command_by_number(queued.command());
  if (command == nullptr || !is_known_at(*command, state.feature_level)) return {};
  std::vector<std::string_view> args;
  queued.args(args);
  return innermost_quota_refusal(state, *command, queued.db(), args, QuotaMargin::none);
}

bool holds_a_script(const CommandView& queued) {
  const CommandDefinition* command = command_by_number(queued.command());
  if (command != nullptr && holds_a_command(*command)) {
    std::vector<std::string_view> words;
    queued.args(words);
    words.insert(words.begin(), command->name);
    command = innermost_request(command_table(), {command, words}).command;
  }
  return command != nullptr && command->reach == Reach::script;
}

// For OnceReply::command, of the arguments of ONCE. A retry may carry another token of FENCE, or name its
// script the other way. A seal only asks for the stored reply.
uint64_t hash_of_once_command(const CommandDefinition& nested, uint8_t db,
                              std::span<const std::string_view> args) {
  const Request inner =
      innermost_request(command_table(), {&nested, args.subspan(arguments_before_nested)});
  if (inner.command == nullptr || !reply_of_seal(args).empty()) return 0;
  auto words = inner.words.subspan(inner.command->name_words);
  Digest digest;
  digest.add(db);
  const bool has_source = inner.command->has(trait_names_source);
  if (!words.empty() && inner.command->reach == Reach::script &&
      (has_source || inner.command->has(trait_names_digest))) {
    digest.add(script::lower_case(has_source ? script::sha1_of_source(words[0]).text() : words[0]));
    words = words.subspan(1);
  } else {
    digest.add(inner.command->number);
  }
  for (const std::string_view word : words) digest.add(word);
  return digest.value() | 1;
}

// What one command of a transaction may answer if `others` come behind it.
size_t share_of(const ReplyBuilder& whole, size_t others, size_t reserve) {
  const size_t reserved = std::min(whole.room(), (others + 1) * reserve);
  return std::max({whole.room() - reserved, reserve, refusal_bytes});
}

}  // namespace

const CommandDefinition* Executor::nested_command(const CommandDefinition& outer,
                                                  std::span<const std::string_view> words,
                                                  ReplyBuilder& reply) const {
  const CommandDefinition* inner = command_table().find(words);
  if (inner == nullptr || !is_known_at(*inner, state_.feature_level)) {
    reply.error(fmt::format("ERR unknown command '{}'", words[0].substr(0, 128)));
    return nullptr;
  }
  std::string error = nesting_error(outer, *inner);
  if (error.empty() && in_transaction_) error = nesting_error(*known(number::exec), *inner);
  if (!error.empty()) {
    reply.error(error);
    return nullptr;
  }
  if (!arity_fits(*inner, words.size(), state_.feature_level)) {
    reply.error(fmt::format("ERR wrong number of arguments for '{}' command", inner->name));
    return nullptr;
  }
  return inner;
}

bool Executor::guards_hold(std::string_view encoded, ReplyBuilder& reply) const {
  const auto guards = decode_guards(encoded);
  if (!guards) {
    COTERIE_COVERAGE_MARK("apply: a transaction with malformed guards");
    reply.error("ERR malformed transaction");
    return false;
  }
  const GuardOutcome verdict = judge_guards(state_, *guards);
  if (verdict == GuardOutcome::fails) reply.null_array();
  if (verdict == GuardOutcome::in_doubt) reply.error(guard_in_doubt_error);
  return verdict == GuardOutcome::holds;
}

void read_transaction(const StateData& state, uint64_t chance, std::string_view commands,
                      ReplyBuilder& reply, uint32_t user) {
  std::vector<CommandView> reads;
  while (!commands.empty()) {
    const auto queued = CommandView::check(commands);
    if (!queued || command_by_number(queued->command()) == nullptr)
      return reply.error("ERR malformed transaction");
    commands.remove_prefix(reads.emplace_back(*queued).size_bytes());
  }
  reply.limit_to(working_bytes(state));
  reply.array(reads.size());
  const size_t reserve = reserve_of_each(reply, reads.size());
  std::vector<std::string_view> args;
  for (size_t i = 0; i < reads.size() && !reply.too_large(); ++i) {
    const CommandDefinition& command = *command_by_number(reads[i].command());
    const uint8_t db = reads[i].db();
    reads[i].args(args);
    ReplyBuilder own(64, share_of(reply, reads.size() - i - 1, reserve));
    if (state.users == nullptr ||
        !refuse_command(state, user, command, db, args, DeniedRequest::Context::multi, own)) {
      const Observation observation(state.observer, command, db, args, own);
      run_read(state, mix_seed(chance, i), command, db, args, own, nullptr, nullptr, user);
    }
    reply.raw(own.view());
  }
}

void Executor::run_transaction(const CommandDefinition& transaction,
                               std::span<const std::string_view> args, ReplyBuilder& reply) {
  const bool out_of_memory = is_out_of_memory(state_);
  size_t count = 0;
  bool needs_undo = false;
  for (std::string_view rest = args[1]; !rest.empty(); ++count) {
    const auto queued = CommandView::check(rest);
    if (!queued) {
      COTERIE_COVERAGE_MARK("apply: a transaction with malformed commands");
      return reply.error("ERR malformed transaction");
    }
    if (out_of_memory && needs_memory(*queued, state_.feature_level)) {
      return reply.error(fmt::format("EXECABORT Transaction discarded because of: {}",
                                     out_of_memory_error(state_)));
    }
    if (const std::string error = queued_quota_refusal(state_, *queued); !error.empty())
      return reply.error("EXECABORT Transaction discarded because of: " + error);
    needs_undo |= may_be_taken_back() && holds_a_script(*queued);
    rest.remove_prefix(queued->size_bytes());
  }
  if (!guards_hold(args[0], reply)) return;
  if (known(number::onerror) != nullptr && begins_with_rollback(args[1]))
    return run_all_or_nothing(transaction, args[1], count, reply);
  reply.array(count);
  const size_t reserve = reserve_of_each(reply, count);
  // Without a reserve the array itself can overflow. What the commands took must not be lost with it.
  std::optional<Undo> undo;
  std::optional<SavedTables> tables;
  if ((reserve == 0 || needs_undo) && !state_.predates(Old::memory_limits)) {
    begin_undo(undo);
    tell_write_watcher_of_copy(state_.keyspace);
    undo->save_all();
    tables.emplace(state_);
  }
  const uint64_t counted_before = counted_bytes(state_);
  std::vector<std::string_view> queued_args;
  for (std::string_view rest = args[1]; !rest.empty();) {
    const auto queued = CommandView::check(rest);
    rest.remove_prefix(queued->size_bytes());
    queued->args(queued_args);
    if (state_.predates(Old::memory_limits)) {
      run_queued(transaction, *queued, queued_args, counted_before, reply);
      continue;
    }
    // A reply that is too large costs only its own place in the array.
    ReplyBuilder own(64, share_of(reply, --count, reserve));
    run_queued(transaction, *queued, queued_args, counted_before, own);
    reply.raw(own.view());
    if (undo && (reply.too_large() || is_taken_back())) {
      roll_back(*undo);
      tables->restore(state_);
      reply.take();
      if (is_taken_back()) return reply.raw(own.view());
      return reply.error(reply_refused_error(reply.bytes_max()));
    }
  }
}

void Executor::run_all_or_nothing(const CommandDefinition& transaction, std::string_view commands,
                                  size_t count, ReplyBuilder& reply) {
  std::optional<Undo> undo;
  begin_undo(undo);
  tell_write_watcher_of_copy(state_.keyspace);
  undo->save_all();
  SavedTables tables(state_);
  const bool bounded = !state_.predates(Old::memory_limits);
  const uint64_t counted_before = counted_bytes(state_);
  ReplyBuilder replies(64, reply.bytes_max());
  replies.array(count);
  replies.simple("OK");
  commands.remove_prefix(CommandView::check(commands)->size_bytes());
  std::vector<std::string_view> args;
  for (size_t place = 1; !commands.empty(); ++place) {
    const auto queued = CommandView::check(commands);
    commands.remove_prefix(queued->size_bytes());
    queued->args(args);
    ReplyBuilder own(64, bounded ? share_of(replies, 0, error_bytes) : reply_bytes_max);
    run_queued(transaction, *queued, args, counted_before, own);
    replies.raw(own.view());
    if (bounded && (own.too_large() || replies.too_large())) {
      own.take();
      own.error(reply_refused_error(replies.bytes_max()));
    }
    if (is_taken_back() || (has_failed(own.view()) && !own.too_large())) {
      roll_back(*undo);
      tables.restore(state_);
      if (is_taken_back()) return reply.raw(own.view());
      return reply.error(
          fmt::format("EXECABORT Transaction rolled back because command {} failed: {}", place,
                      error_text(own.view())));
    }
  }
  reply.raw(replies.view());
}

void Executor::run_queued(const CommandDefinition& transaction, const CommandView& queued,
                          std::span<const std::string_view> args, uint64_t counted_before,
                          ReplyBuilder& reply) {
  if (is_in_doubt(state_)) return reply.error(out_of_memory_error(state_));
  const CommandDefinition* command = known(queued.command());
  if (command == nullptr)
    return reply.error(fmt::format("ERR unknown command number {}", queued.command()));
  if (arity_fits(*command, args.size() + command->name_words, state_.feature_level)) {
    const std::string error = nesting_error(transaction, *command);
    if (!error.empty()) return reply.error(error);
  }
  if (state_.users != nullptr && refuse_command(state_, user_, *command, queued.db(), args,
                                                DeniedRequest::Context::multi, reply))
    return;
  if ((command->flags & flag_denyoom) != 0 && has_outgrown(state_, counted_before) &&
      needs_memory(*command, args, state_.feature_level))
    return reply.error(out_of_memory_error(state_));
  if (command->has(flag_denyoom) && rewrites_.is_outgrown(state_))
    return reply.error(rewrite_stopped_error);
  in_transaction_ = true;
  run(*command, queued.db(), args, reply);
  in_transaction_ = false;
  if (state_.budget_check != nullptr && command->kind != CommandClass::read)
    state_.budget_check->note_effect();
}

void Executor::run_once(const CommandDefinition& once, uint8_t db,
                        std::span<const std::string_view> args, ReplyBuilder& reply) {
  if (args[0].empty() || args[0].size() > Limits::once_client_bytes_max) {
    return reply.error(fmt::format("ERR ONCE takes a client name of 1 to {} bytes",
                                   Limits::once_client_bytes_max));
  }
  const auto number = parse_number(args[1]);
  if (!number) return reply.error("ERR ONCE takes a number from 0 to 9223372036854775807");
  const auto words = args.subspan(arguments_before_nested);
  const CommandDefinition* command = nested_command(once, words, reply);
  if (command == nullptr) return;
  std::string room;
  const std::string_view client = once_name_of(user_, args[0], state_.feature_level, room);
  const OnceTable::Answer answer = state_.once.ask(client, *number, state_.steady_ms());
  const uint64_t hash =
      state_.has(Feature::once_commands) ? hash_of_once_command(*command, db, args) : 0;
  switch (answer.fate) {
    case OnceTable::Fate::known:
      if (hash != 0 && answer.command != 0 && hash != answer.command)
        return reply.error(once_reused_error);
      return reply.raw(answer.reply.view());
    case OnceTable::Fate::expired:
      COTERIE_COVERAGE_MARK("once: a number that is no longer kept");
      return reply.error(once_expired_error);
    case OnceTable::Fate::fresh:
      break;
  }
  if (pauses(once)) return reply.error(paused_error);
  // Not kept as the reply of this number: it can be sent again to a primary, or when there is room.
  if (refuses_writes()) return reply.error(barred_write_error(state_));
  if (is_out_of_memory(state_) &&
      (needs_memory(once, args, state_.feature_level) || is_out_of_memory_for_names(state_)))
    return reply.error(out_of_memory_error(state_));
  if (state_.quotas != nullptr) {
    const QuotaMargin margin = in_transaction_ ? QuotaMargin::allowance : QuotaMargin::none;
    const std::string error = innermost_quota_refusal(state_, once, db, args, margin);
    if (!error.empty()) return reply.error(error);
  }
  std::optional<OnceRetention> retention;
  if (!state_.predates(Old::fingerprints))
    retention = once_retention(state_, count_users(state_.users));
  if (retention && !state_.once.has_room_for(client, state_.steady_ms(), *retention))
    return reply.error(once_full_error);
  // Unless the entry predates Old::memory_limits, `reply` is this command's alone, and whatever fits there is answered.
  ReplyBuilder own(retention ? 0 : 64, reply.bytes_max());
  run(*command, db, words.subspan(command->name_words), retention ? reply : own);
  if (is_taken_back()) return;
  if (is_in_doubt(state_)) return;
  Reply kept = retention ? Payload::copy_of(reply.view()) : own.take();
  if (!retention) reply.raw(kept.view());
  if (speculation_ != nullptr)
    speculation_->note_control_step(OnceStep{std::string(client), *number, kept, hash});
  state_.once.keep(client, *number, std::move(kept), state_.steady_ms(), retention, hash);
}

void Executor::run_fence(const CommandDefinition& fence, uint8_t db,
                         std::span<const std::string_view> args, ReplyBuilder& reply) {
  const std::string_view resource = args[0];
  if (resource.empty() || resource.size() > Limits::fence_resource_bytes_max) {
    return reply.error(fmt::format("ERR FENCE takes a resource name of 1 to {} bytes",
                                   Limits::fence_resource_bytes_max));
  }
  const auto token = parse_number(args[1]);
  if (!token) return reply.error("ERR FENCE takes a token from 0 to 9223372036854775807");
  const auto words = args.subspan(arguments_before_nested);
  const CommandDefinition* command = nested_command(fence, words, reply);
  if (command == nullptr) return;
  const FenceTable::Threshold least = state_.fences.threshold(resource);
  if (*token < least.token) {
    return reply.error(
        fmt::format("STALETOKEN {} is below {}, the highest token {}", *token, least.token,
                    least.seen ? "this resource has seen"
                               : "of similar resources that are no longer kept one by one (see "
                                 "fence-memory): take the lock again"));
  }
  if (refuses_writes()) return reply.error(barred_write_error(state_));
  if (pauses(fence)) return reply.error(paused_error);
  if (is_out_of_memory_for_names(state_)) return reply.error(out_of_memory_error(state_));
  std::optional<FenceTable> before;
  if (may_be_taken_back() && command->reach == Reach::script) before = state_.fences;
  if (!state_.predates(Old::fingerprints)) {
    state_.fences.raise(resource, std::max(*token, least.token), fence_table_bytes(state_));
  } else if (least.seen || !state_.fences.full()) {
    state_.fences.raise_by_name(resource, std::max(*token, least.token));
  } else {
    COTERIE_COVERAGE_MARK("fence: no room for one more resource");
    return reply.error(
        fmt::format("ERR FENCE knows {} resources, its most: use fewer resource names",
                    Limits::fence_resources_max));
  }
  if (speculation_ != nullptr)
    speculation_->note_control_step(FenceStep{std::string(resource), *token});
  run(*command, db, words.subspan(command->name_words), reply);
  if (before && is_taken_back()) state_.fences = *std::move(before);
}

}  // namespace coterie::state
