// See scope.h.
#include "coterie/server/state/sharding/scope.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

std::string once_lock_name(std::string_view client, std::string_view number) {
  number.remove_prefix(std::min(number.find_first_not_of('0'), number.size()));
  return fmt::format("once {} {}", number, client);
}

}  // namespace

std::string unsupported_error(const CommandDefinition& command) {
  return fmt::format("ERR '{}' cannot be used in a sharded cluster", command.name);
}

void add_named_keys(const CommandDefinition& command, std::span<const std::string_view> args,
                    std::vector<std::string_view>& keys) {
  if (command.keys.empty() || !arity_fits(command, args.size() + command.name_words)) return;
  for (const ArgumentRun& run : keys_of_request(command, args).keys) {
    for (size_t i = 0; i < run.count; ++i) keys.push_back(args[run.first + i * run.step]);
  }
}

bool looks_keys_up(const CommandDefinition& command, std::span<const std::string_view> args) {
  return command.has(trait_looks_keys_up) && !args.empty() &&
         keys_of_request(command, args).lookups != RequestKeys::Lookups::none;
}

std::optional<uint16_t> slot_of_cursor(std::span<const std::string_view> args) {
  if (args.empty()) return std::nullopt;
  const std::optional<uint64_t> cursor = parse_cursor(args[0]);
  if (!cursor) return std::nullopt;
  return static_cast<uint16_t>(
      std::min<uint64_t>(decode_cursor(*cursor, cursor_form).slot, slots - 1));
}

void Scope::assign(const CommandTable& table, const CommandDefinition& command,
                   std::span<const std::string_view> args) {
  keys.clear();
  guards.clear();
  names.clear();
  sources.clear();
  digests.clear();
  cursor_slot.reset();
  feed.reset();
  all_groups = false;
  unsupported = nullptr;
  control = everything = needs_transaction = false;
  add(table, command, args, 0);
  needs_transaction |= everything || !names.empty() || (control && !keys.empty());
}

void Scope::add(const CommandTable& table, const CommandDefinition& command,
                std::span<const std::string_view> args, unsigned depth) {
  constexpr unsigned depth_max = 3;  // EXEC, ONCE, FENCE: the executor refuses anything deeper
  if (depth > depth_max || !arity_fits(command, args.size() + command.name_words)) return;
  switch (command.reach) {
    case Reach::script:
      if (command.has(trait_names_source)) sources.push_back(args[0]);
      if (command.has(trait_names_digest)) digests.push_back(args[0]);
      // A group can undo a script that reaches beyond it, but not what came before the script.
      needs_transaction |= depth > 0;
      return add_named_keys(command, args, keys);
    case Reach::keys:
      needs_transaction |= looks_keys_up(command, args);
      return add_named_keys(command, args, keys);
    case Reach::control:
      control = true;
      return;
    case Reach::cursor:
      if (depth == 0) cursor_slot = slot_of_cursor(args);
      everything |= depth > 0;
      return;
    case Reach::everything:
      everything = true;
      return;
    case Reach::all_groups:
      return add_for_all_groups(command, args);
    case Reach::view_copy:
      return;
    case Reach::unsupported:
      unsupported = &command;
      return;
    case Reach::wrapper:
      break;
  }
  if (command.number == number::exec) {
    if (depth == 0) add_transaction(table, args);
    return;
  }
  control = true;
  names.push_back(command.number == number::once ? once_lock_name(args[0], args[1])
                                                 : fmt::format("fence {}", args[0]));
  const auto words = args.subspan(arguments_before_nested);
  if (const CommandDefinition* inner = table.find(words))
    add(table, *inner, words.subspan(inner->name_words), depth + 1);
}

void Scope::add_for_all_groups(const CommandDefinition& command,
                               std::span<const std::string_view> args) {
  const bool of_views = command.has(trait_of_views), creates = command.has(trait_creates);
  all_groups = control = true;
  if (of_views && !creates) {
    names.push_back(fmt::format("view {}", args[0]));
    return;
  }
  everything = true;
  add_named_keys(command, args, keys);
  if (creates && !of_views) feed = args[0];
  for (size_t i = 0; of_views && i + 1 < args.size(); i += 2) {
    if (same_word(args[i], "FEED")) feed = args[i + 1];
  }
}

void Scope::add_transaction(const CommandTable& table, std::span<const std::string_view> args) {
  if (auto decoded = decode_guards(args[0])) guards = *std::move(decoded);
  for (const Guard& guard : guards) keys.emplace_back(guard.key);
  std::vector<std::string_view> queued_args;
  for (std::string_view rest = args[1]; !rest.empty();) {
    const auto queued = CommandView::check(rest);
    if (!queued) return;
    rest.remove_prefix(queued->size_bytes());
    queued->args(queued_args);
    if (const CommandDefinition* command = table.by_number(queued->command()))
      add(table, *command, queued_args, 1);
  }
}

}  // namespace coterie::state
