// COTERIE IMPORT, which the core executes itself (executor.h) because its steps hold other commands.
// data/import_record.h has the idea, and docs/formats/import.md the arguments and replies.
#include <memory>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

namespace {

using ImportWords = std::span<const std::string_view>;

constexpr std::string_view import_lost_error =
    "IMPORTLOST this import was ended, was silent for too long, or was taken over by another run";

struct ImportedCommand {
  uint8_t db = 0;
  const CommandDefinition* command = nullptr;  // nullptr: it cannot be imported
  ImportWords words;                           // its name first

  ImportWords args() const { return words.subspan(command->name_words); }
};

bool can_be_imported(const CommandDefinition& command, uint16_t feature_level) {
  return is_known_at(command, feature_level) && command.run != nullptr && !holds_a_command(command);
}

// Each is a database, a number of words, and the words. None: they are malformed.
std::optional<std::vector<ImportedCommand>> imported_commands(ImportWords rest,
                                                              uint16_t feature_level) {
  std::vector<ImportedCommand> commands;
  while (!rest.empty()) {
    if (rest.size() < 3) return std::nullopt;
    const int64_t db = parse_integer(rest[0]).value_or(-1);
    const int64_t count = parse_integer(rest[1]).value_or(0);
    if (db < 0 || db >= databases || count < 1 || count > std::ssize(rest) - 2) return std::nullopt;
    const ImportWords words = rest.subspan(2, static_cast<size_t>(count));
    const CommandDefinition* command = command_table().find(words);
    if (command != nullptr && !can_be_imported(*command, feature_level)) command = nullptr;
    commands.push_back({static_cast<uint8_t>(db), command, words});
    rest = rest.subspan(2 + words.size());
  }
  return commands;
}

uint64_t keys_of_all_databases(const StateData& state) {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < databases; ++db) keys += state.keyspace.size(db, state.now_ms);
  return keys;
}

// The record as a step or a new owner finds it.
ImportRecord import_record_now(const StateData& state) {
  ImportRecord record = state.current_import == nullptr ? ImportRecord() : *state.current_import;
  if (state.current_import == nullptr || record.revision != state.revision) record.shared = true;
  if (record.has_lapsed(state.now_ms)) record.position.clear();
  return record;
}

void store_import_record(StateData& state, ImportRecord record) {
  record.heard_ms = state.now_ms;
  record.revision = state.revision;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
}

void reply_import_status(const StateData& state, ReplyBuilder& reply) {
  const ImportRecord record = import_record_now(state);
  const std::pair<std::string_view, std::string_view> texts[] = {
      {"source", record.source}, {"position", record.position}, {"failure", record.failure}};
  const std::pair<std::string_view, uint64_t> numbers[] = {
      {"failed", record.failed},
      {"shared", record.shared},
      {"keys", keys_of_all_databases(state)},
      {"libraries", state.libraries.size()},
      {"used-bytes", counted_bytes(state)},
      {"limit-bytes", data_limit_bytes(state)},
      {"time-ms", static_cast<uint64_t>(state.now_ms)}};
  reply.map(std::size(texts) + std::size(numbers));
  for (const auto& [name, text] : texts) reply.bulk(name), reply.bulk(text);
  for (const auto& [name, number] : numbers)
    reply.bulk(name), reply.integer(static_cast<int64_t>(number));
}

// `args`: owner, source, RESUME or RESTART.
void begin_import(StateData& state, ImportWords args, ReplyBuilder& reply) {
  const bool resumes = same_word(args[2], "resume");
  if (!resumes && !same_word(args[2], "restart")) return reply.error(errors::syntax);
  if (args[0].empty() || std::max(args[0].size(), args[1].size()) > ImportRecord::name_bytes_max) {
    return reply.error(fmt::format("ERR the owner and the source of an import have 1 to {} bytes",
                                   ImportRecord::name_bytes_max));
  }
  ImportRecord record = import_record_now(state);
  if (record.owner != args[0]) {  // otherwise it is sent again
    if (record.source != args[1]) record.shared = true;
    if (keys_of_all_databases(state) + state.libraries.size() == 0) record.shared = false;
    if (!resumes || record.source != args[1]) record.position.clear();
    if (record.position.empty()) record.failed = 0, record.failure.clear();
    record.owner = args[0];
    record.source = args[1];
    record.step = 0;
    store_import_record(state, std::move(record));
  }
  reply_import_status(state, reply);
}

// `args`: the owner, or nothing for any.
void end_import(StateData& state, ImportWords args, ReplyBuilder& reply) {
  if (!args.empty() && state.current_import != nullptr && state.current_import->owner != args[0])
    return reply.error(import_lost_error);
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
  args = args.subspan(1);
  if (same_word(action, "status") && args.empty()) return reply_import_status(state_, reply);
  if (same_word(action, "begin") && args.size() == 3) return begin_import(state_, args, reply);
  if (same_word(action, "step") && args.size() >= 3) return run_import_step(args, reply);
  if (same_word(action, "end") && args.size() <= 1) return end_import(state_, args, reply);
  reply.error(errors::syntax);
}

// `args`: owner, number, position, commands. A command that fails does not end the step: to undo the
// others, each step would have to copy all tables that it touches.
void Executor::run_import_step(std::span<const std::string_view> args, ReplyBuilder& reply) {
  const int64_t number = parse_integer(args[1]).value_or(0);
  const auto commands = imported_commands(args.subspan(3), state_.feature_level);
  if (number < 1 || !commands || args[2].size() > ImportRecord::position_bytes_max)
    return reply.error(errors::syntax);
  if (!import_holds_expiry(state_) ||
      (state_.current_import->owner != args[0] && !COTERIE_MUTANT("import-old-owner-writes")))
    return reply.error(import_lost_error);
  ImportRecord record = import_record_now(state_);
  const auto step = static_cast<uint64_t>(number);
  if (step <= record.step && !COTERIE_MUTANT("import-step-applied-again"))
    return reply_import_failures(record, reply);
  if (step > record.step + 1 && !COTERIE_MUTANT("import-step-behind-gap"))
    return reply.error(fmt::format("IMPORTGAP the next step is {}", record.step + 1));
  if (refuse_import_step(state_, user_, *commands, reply)) return;

  const uint64_t counted_before = counted_bytes(state_);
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
    if (has_failed(own.view())) {
      note_import_failure(record, one, own.view());
    } else if (one.command->has(trait_flushes_all_keys) && state_.libraries.size() == 0) {
      record.shared = false;
    }
  }
  in_import_ = false;
  record.step = step;
  record.position = args[2];
  reply_import_failures(record, reply);
  store_import_record(state_, std::move(record));
}

}  // namespace coterie::state
