// COTERIE IMPORT, which the core executes itself (executor.h) because its steps hold other commands.
// data/import_record.h has the idea, and docs/formats/import.md the arguments and replies.
#include <memory>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/speculation.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

namespace {

constexpr std::string_view import_lost_error =
    "IMPORTLOST this import was ended, was silent for too long, or was taken over by another run";

void store_import_record(StateData& state, ImportRecord record) {
  record.heard_ms = state.now_ms;
  record.revision = state.revision;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
}

void reply_import_status(const StateData& state, ReplyBuilder& reply) {
  reply_import_status(
      state, {keys_of_all_databases(state), counted_bytes(state), data_limit_bytes(state)}, reply);
}

bool begins_standby(const StateData& state, ImportWords args) {
  if (state.predates(Old::standbys) || args.size() < 4 || !same_word(args[0], "begin"))
    return false;
  return args.size() == 5
             ? same_word(args[3], "stop")
             : args.size() == 4 && (same_word(args[3], "standby") || same_word(args[3], "follow"));
}

// A standby's steps replace the users, so they take a user who could do that anyway.
bool may_manage_standby(const StateData& state, uint32_t user) {
  const Account* account = state.users != nullptr ? state.users->find(user) : nullptr;
  return state.users == nullptr || (account != nullptr && account->unrestricted());
}

// `args`: owner, source, and one of these. STANDBY makes the cluster one. FOLLOW only changes the owner. STOP is
// followed by the owner that the cluster must have, or by an empty word if it must take writes.
void begin_standby(StateData& state, ImportWords args, ReplyBuilder& reply) {
  const bool stays = is_standby(state) && state.current_import->source == args[1];
  if (!stays && same_word(args[2], "follow"))
    return reply.error("IMPORTLOST this cluster is not a standby of that primary");
  if (!stays || state.current_import->owner != args[0]) {  // otherwise it is sent again
    if (args.size() == 4 && args[3] != (is_standby(state) ? state.current_import->owner : ""))
      return reply.error(
          "IMPORTLOST another `coterie standby` has changed the role of this cluster");
    ImportRecord record;
    record.owner = args[0];
    record.source = args[1];
    record.is_standby = true;
    if (stays) record.position = state.current_import->position;
    store_import_record(state, std::move(record));
  }
  reply_import_status(state, reply);
}

bool begins_alone(const StateData& state, ImportWords args) {
  return state.has(Feature::guarded_imports) && args.size() == 4 && same_word(args[3], "alone");
}

// `args`: owner, source, RESUME or RESTART, and perhaps ALONE.
void begin_import(StateData& state, ImportWords args, ReplyBuilder& reply) {
  if (is_standby(state)) return reply.error(standby_error);
  const bool resumes = same_word(args[2], "resume");
  if (!resumes && !same_word(args[2], "restart")) return reply.error(errors::syntax);
  ImportRecord record = import_record_now(state);
  if (record.owner != args[0]) {  // otherwise it is sent again
    if (record.source != args[1]) record.shared = true;
    if (keys_of_all_databases(state) + state.libraries.size() == 0) record.shared = false;
    if (!resumes || record.source != args[1]) record.position.clear();
    if (record.position.empty()) record.failed = 0, record.failure.clear();
    record.owner = args[0];
    record.source = args[1];
    record.step = 0;
    record.is_alone = begins_alone(state, args);
    store_import_record(state, std::move(record));
  }
  reply_import_status(state, reply);
}

// A primary that a switch opens again has not been promoted.
void note_promotion(StateData& state, const ImportRecord& record) {
  const bool replaces = record.owner.starts_with(promoting_owner_prefix);
  if (replaces || record.owner.starts_with(detaching_owner_prefix)) {
    state.settings.promotion =
        Promotion{record.source, replaces, StandbyPosition::parse(record.position)}.text();
    state.settings.standby_until_ms = 0;
  }
}

// `args`: the owner, or nothing for any.
void end_import(StateData& state, ImportWords args, ReplyBuilder& reply) {
  if (args.empty() && is_standby(state))
    return reply.error("ERR this cluster is a standby: end that with `coterie standby promote`");
  if (!args.empty() && state.current_import != nullptr && state.current_import->owner != args[0])
    return reply.error(import_lost_error);
  if (is_standby(state) && state.has(Feature::promotions))
    note_promotion(state, *state.current_import);
  state.current_import = nullptr;
  reply.simple("OK");
}

void reply_import_failures(const ImportRecord& record, ReplyBuilder& reply) {
  reply.array(2);
  reply.integer(static_cast<int64_t>(record.failed));
  reply.bulk(record.failure);
}

// XIDMPRECORD follows an XADD, and fails without harm if that has trimmed its own entry, or if the
// source has forgotten the message sooner than this cluster.
void note_import_failure(ImportRecord& record, const ImportedCommand& one, std::string_view error) {
  if (one.command != nullptr && one.command->has(trait_optional_in_import)) return;
  if (record.failed++ > 0) return;
  const ImportWords words = one.words;
  record.failure = fmt::format("{} {}: {}", words[0].substr(0, 32),
                               words.size() > 1 ? words[1].substr(0, 128) : "",
                               error_text(error).substr(0, 300));
}

// A standby that lacks a write has got no further.
std::string position_after_step(const ImportRecord& record, std::string_view given) {
  if (!record.is_standby || record.failed == 0) return std::string(given);
  return StandbyPosition{StandbyPosition::parse(record.position).until_ms,
                         StandbyPosition::parse(given).revision}
      .text();
}

// True: the step may not begin, which has been answered.
bool refuse_import_step(const StateData& state, uint32_t user,
                        std::span<const ImportedCommand> commands, ReplyBuilder& reply) {
  bool out_of_memory = is_out_of_memory(state);
  for (const ImportedCommand& one : commands) {
    if (one.command == nullptr) continue;
    if (state.users != nullptr && refuse_command(state, user, *one.command, one.db, one.args(),
                                                 DeniedRequest::Context::toplevel, reply))
      return true;
    if (one.command->has(trait_flushes_all_keys)) out_of_memory = false;
    if (out_of_memory && needs_memory(*one.command, one.args()))
      return reply.error(out_of_memory_error(state)), true;
  }
  return false;
}

}  // namespace

void Executor::run_import(std::span<const std::string_view> args, ReplyBuilder& reply) {
  const std::string_view action = args[0];
  const bool of_standby = begins_standby(state_, args);
  // The control group's step was checked in the speculation.
  if ((of_standby || is_standby(state_)) && !same_word(action, "status") && !fixed_chance_ &&
      !may_manage_standby(state_, user_))
    return reply.error("NOPERM a standby is managed only by a user who has all permissions");
  if (speculation_ != nullptr && (same_word(action, "begin") || same_word(action, "end")))
    speculation_->note_control_command(*command_by_number(import_record_number), args);
  args = args.subspan(1);
  if (same_word(action, "status") && args.empty()) return reply_import_status(state_, reply);
  if (same_word(action, "begin") &&
      (args.size() == 3 || of_standby || begins_alone(state_, args))) {
    if (args[0].empty() ||
        std::max(args[0].size(), args[1].size()) > ImportRecord::name_bytes_max) {
      return reply.error(fmt::format("ERR the owner and the source of an import have 1 to {} bytes",
                                     ImportRecord::name_bytes_max));
    }
    if (of_standby || begins_alone(state_, args))
      note_users_changed();  // blocked writers are sent away
    return of_standby ? begin_standby(state_, args, reply) : begin_import(state_, args, reply);
  }
  if (same_word(action, "step") && args.size() >= 3) return run_import_step(args, reply);
  if (same_word(action, "end") && args.size() <= 1) return end_import(state_, args, reply);
  reply.error(errors::syntax);
}

// The step of the control group, which has held the import's lock since the speculation.
void Executor::run_import_record(std::span<const std::string_view> args, ReplyBuilder& reply) {
  if (state_.shard == nullptr) return reply.error(errors::syntax);
  if (!same_word(args[0], "step")) {
    ++shard_for_write(state_).catalog_version;
    return run_import(args, reply);
  }
  if (args.size() != 6 || !import_holds_expiry(state_)) return reply.error(import_lost_error);
  ImportRecord record = *state_.current_import;
  record.step = static_cast<uint64_t>(parse_integer(args[1]).value_or(0));
  record.position = args[2];
  record.failed = static_cast<uint64_t>(parse_integer(args[3]).value_or(0));
  record.failure = args[4];
  record.shared = record.shared && args[5] != "emptied";
  const bool was_partial = is_partial_standby(state_);
  store_import_record(state_, std::move(record));
  if (!was_partial && is_partial_standby(state_) && state_.has(Feature::promotions))
    ++shard_for_write(state_).catalog_version;  // see feed_readers.h
  reply.simple("OK");
}

// `args`: owner, number, position, commands. A command that fails does not end the step: to undo the
// others, each step would have to copy all tables that it touches.
void Executor::run_import_step(std::span<const std::string_view> args, ReplyBuilder& reply) {
  const int64_t number = parse_integer(args[1]).value_or(0);
  const auto commands =
      imported_commands(command_table(), args.subspan(3), state_.feature_level, is_standby(state_));
  if (number < 1 || !commands || args[2].size() > ImportRecord::position_bytes_max)
    return reply.error(errors::syntax);
  if (!import_holds_expiry(state_) || state_.current_import->owner != args[0])
    return reply.error(import_lost_error);
  ImportRecord record = import_record_now(state_);
  const auto step = static_cast<uint64_t>(number);
  if (step <= record.step) return reply_import_failures(record, reply);
  if (step > record.step + 1)
    return reply.error(fmt::format("IMPORTGAP the next step is {}", record.step + 1));
  if (refuse_import_step(state_, user_, *commands, reply)) return;

  const uint64_t counted_before = counted_bytes(state_);
  bool has_emptied = false;
  in_import_ = true;
  for (const ImportedCommand& one : *commands) {
    ReplyBuilder own(64, working_bytes(state_));
    if (one.command == nullptr) {
      own.error("ERR unknown command");
    } else if (has_outgrown(state_, counted_before) && needs_memory(*one.command, one.args())) {
      own.error(out_of_memory_error(state_));
    } else {
      run(*one.command, one.db, one.args(), own);
    }
    if (speculation_ != nullptr && own.view().starts_with("-OOM")) {  // nothing is written yet
      in_import_ = false;
      speculation_->keep_steps(0);
      return reply.raw(own.view());
    }
    if (has_failed(own.view())) {
      note_import_failure(record, one, own.view());
    } else if (one.command->has(trait_flushes_all_keys) && state_.libraries.size() == 0) {
      record.shared = false;
      has_emptied = true;
    }
  }
  in_import_ = false;
  record.step = step;
  record.position = position_after_step(record, args[2]);
  reply_import_failures(record, reply);
  if (speculation_ != nullptr) {
    const std::string failed = std::to_string(record.failed);
    const std::string_view progress[] = {"step", args[1],        record.position,
                                         failed, record.failure, has_emptied ? "emptied" : ""};
    speculation_->note_control_command(*command_by_number(import_record_number), progress);
  }
  store_import_record(state_, std::move(record));
}

}  // namespace coterie::state
