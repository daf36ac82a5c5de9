// See scope.h.
#include "coterie/server/state/sharding/scope.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/requests/name_records.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

std::string once_lock_name(std::string_view client, std::string_view number) {
  number.remove_prefix(std::min(number.find_first_not_of('0'), number.size()));
  return fmt::format("once {} {}", number, client);
}

}  // namespace

std::string_view reply_of_seal(std::span<const std::string_view> args) {
  uint64_t number = 0;
  if (args[0].empty() || args[0].size() > Limits::once_client_bytes_max ||
      !parse_unsigned(args[1], number) || number > INT64_MAX)
    return {};
  if (args.size() == 4 && same_word(args[2], "onerror")) return reply_of_onerror_seal;
  const bool calls_nothing = args.size() == 5 && same_word(args[2], "fcall") &&
                             args[3] == "coterie_no_such_function" && args[4] == "0";
  return calls_nothing ? reply_of_fcall_seal : std::string_view();
}

std::string lock_name_of_number(std::string_view client, uint64_t number) {
  if (client.starts_with(once_user_mark)) client.remove_prefix(client.find(':') + 1);
  return once_lock_name(client, std::to_string(number));
}

std::string lock_name_of_resource(std::string_view resource) {
  return fmt::format("fence {}", resource);
}

std::string lock_name_of_view(std::string_view id) { return fmt::format("view {}", id); }

bool is_lock_name_of_wrapper(std::string_view name) {
  return name.starts_with("once ") || name.starts_with("fence ");
}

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

std::optional<uint16_t> slot_of_cursor(std::span<const std::string_view> args, bool knows_stamps) {
  if (args.empty()) return std::nullopt;
  const std::optional<uint64_t> cursor = parse_cursor(args[0]);
  if (!cursor) return std::nullopt;
  if (const auto stamped = decode_stamped(*cursor); stamped && knows_stamps)
    return static_cast<uint16_t>(stamped->place.slot);
  return static_cast<uint16_t>(
      std::min<uint64_t>(decode_cursor(*cursor, cursor_form).slot, slots - 1));
}

void Scope::assign(const CommandTable& table, const CommandDefinition& command,
                   std::span<const std::string_view> args, bool names_in_slots) {
  names_in_slots_ = names_in_slots;
  wrappers.clear();
  seal = {};
  keys.clear();
  guards.clear();
  names.clear();
  sources.clear();
  digests.clear();
  cursor_slot.reset();
  feed.reset();
  all_groups = has_own_share = false;
  unsupported = nullptr;
  control = everything = needs_transaction = publishes = nests_scripts = describes_views = false;
  add(table, command, args, 0);
  if (publishes && keys.empty()) keys.push_back(first_channel_);
  needs_transaction |= everything || all_groups || !seal.empty() ||
                       (control && (nests_scripts || !keys.empty())) ||
                       (!names_in_slots && (nests_scripts || !names.empty()));
}

void Scope::add(const CommandTable& table, const CommandDefinition& command,
                std::span<const std::string_view> args, unsigned depth) {
  constexpr unsigned depth_max = 3;  // EXEC, ONCE, FENCE: the executor refuses anything deeper
  if (depth > depth_max || !arity_fits(command, args.size() + command.name_words)) return;
  has_own_share |= command.at_cluster_port == AtClusterPort::own_share;
  switch (command.reach) {
    case Reach::script:
      if (command.has(trait_names_source)) sources.push_back(args[0]);
      if (command.has(trait_names_digest)) digests.push_back(args[0]);
      nests_scripts |= depth > 0;
      return add_named_keys(command, args, keys);
    case Reach::keys:
      needs_transaction |= looks_keys_up(command, args);
      return add_named_keys(command, args, keys);
    case Reach::control:
      describes_views |= command.has(trait_of_views);
      if (!names_in_slots_ || !is_publication(command)) {
        control = true;
      } else if (!std::exchange(publishes, true)) {
        first_channel_ = args[0];
      }
      return;
    case Reach::cursor:
      if (depth == 0) cursor_slot = slot_of_cursor(args, names_in_slots_);  // of the same level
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
  if (command.number == deliver_eventual_number) return add_backlog(table, args);
  if (command.number == import_number) return add_import(table, args);
  if (command.number == number::exec) {
    if (depth == 0) add_transaction(table, args);
    return;
  }
  add_wrapper(table, command.number == number::once, args, depth);
}

// The key of ONCE depends on its own command alone, because a client may repeat it outside of its MULTI.
void Scope::add_wrapper(const CommandTable& table, bool is_once,
                        std::span<const std::string_view> args, unsigned depth) {
  names.push_back(is_once ? once_lock_name(args[0], args[1]) : lock_name_of_resource(args[0]));
  const auto words = args.subspan(arguments_before_nested);
  const CommandDefinition* inner = table.find(words);
  const size_t first_key = keys.size(), place = wrappers.size();
  control |= !names_in_slots_;
  if (names_in_slots_) wrappers.push_back({is_once, args[0], args[1], {}});
  if (names_in_slots_ && !is_once) keys.push_back(args[0]);
  if (inner != nullptr) add(table, *inner, words.subspan(inner->name_words), depth + 1);
  if (!names_in_slots_) return;
  if (keys.size() == first_key) {
    const bool has_channel = inner != nullptr && is_publication(*inner) && words.size() > 1;
    keys.push_back(has_channel ? words[1] : args[0]);
    if (depth == 0) seal = reply_of_seal(args);
  }
  wrappers[place].key = keys[first_key];
}

void Scope::add_for_all_groups(const CommandDefinition& command,
                               std::span<const std::string_view> args) {
  const bool of_views = command.has(trait_of_views), creates = command.has(trait_creates);
  all_groups = control = true;
  if (of_views && !creates) {
    names.push_back(lock_name_of_view(args[0]));
    return;
  }
  everything = true;
  add_named_keys(command, args, keys);
  if (creates && !of_views) feed = args[0];
  for (size_t i = 0; of_views && i + 1 < args.size(); i += 2) {
    if (same_word(args[i], "FEED")) feed = args[i + 1];
  }
}

void Scope::add_backlog(const CommandTable& table, std::span<const std::string_view> args) {
  control = needs_transaction = true;
  names.push_back(fmt::format("eventual {}", args[0]));
  if (!args[2].empty()) return;
  std::vector<std::string_view> own_args;
  for (const std::string_view bytes : args.subspan(words_before_delivered_writes)) {
    const auto write = EventualWrite::check(bytes);
    const CommandDefinition* command = write ? table.by_number(write->command.command()) : nullptr;
    if (command == nullptr) continue;
    write->command.args(own_args);
    add(table, *command, own_args, 1);
  }
}

void Scope::add_import(const CommandTable& table, std::span<const std::string_view> args) {
  constexpr size_t words_before_commands = 4;
  control = true;
  if (same_word(args[0], "status")) return;
  needs_transaction = true;
  names.emplace_back("import");
  if (!same_word(args[0], "step") || args.size() < words_before_commands) return;
  const auto commands =
      imported_commands(table, args.subspan(words_before_commands), UINT16_MAX, true);
  for (size_t i = 0; commands && i < commands->size(); ++i) {
    const ImportedCommand& one = (*commands)[i];
    if (one.command != nullptr) add(table, *one.command, one.args(), 1);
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
