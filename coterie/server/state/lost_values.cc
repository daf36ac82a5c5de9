// See lost_values.h.
#include "coterie/server/state/lost_values.h"

#include <algorithm>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {
constexpr CommandDefinition lost_value_definitions[] = {
    {.number = stop_calls_number,
     .name = "stop-calls",
     .arity = -1,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Leaves out these steps of its entry, and undoes the scripts that call them.",
     .arguments = "[step ...]"},
    {.number = expire_hashes_number,
     .name = "expire-hashes",
     .arity = -1,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Names the only hashes from which this entry removes expired fields.",
     .arguments = "[db key ...]"},
};

bool is_partly_cold(const Value& value) {
  if (value.is_stored()) return !value.stored().is_cached();
  if (!value.is(ValueType::stream)) return value.has_stored_leaves();
  const StreamEntries& entries = value.stream().get().entries;
  return entries.unstored_bytes() < entries.storable_bytes();
}

bool holds_encoded_commands(const CommandDefinition& command) {
  return command.number == number::exec || command.number == number::routed;
}

// True: what it leaves in its keys does not depend on what they held. REQUIRES: the arity fits
bool only_replaces_keys(const CommandDefinition& command, std::span<const std::string_view> args) {
  if (command.keys.size() != 1 || uses_contents(command, args)) return false;
  const uint16_t flags = command.keys.front().flags;
  if ((flags & key_rm) != 0) return true;
  if (command.needs != Needs::value_by_option && (flags & (key_ow | key_insert)) != key_ow)
    return false;
  return std::ranges::none_of(args.subspan(std::min<size_t>(args.size(), 2)), [](auto word) {
    return same_word(word, "nx") || same_word(word, "xx") || same_word(word, "keepttl");
  });
}

// A cold key that an earlier command has renamed or moved is noticed at that command.
bool command_may_use_cold_values(const StateData& state, const CommandDefinition& command,
                                 uint8_t db, std::span<const std::string_view> args,
                                 std::vector<std::string_view>& keys) {
  if (holds_encoded_commands(command) || holds_a_command(command) || is_publication(command) ||
      command.number == number::onerror || !arity_fits(command, args.size() + command.name_words))
    return false;
  if (command.kind == CommandClass::internal || command.reach != Reach::keys ||
      command.keys.empty() || looks_keys_up(command, args) || command.has(trait_of_feeds) ||
      command.has(trait_of_views))
    return true;
  const bool only_replaces = only_replaces_keys(command, args);
  // It may write to another database.
  const bool may_serve_any =
      command.quota == QuotaUse::moved_key || command.has(trait_names_database);
  keys.clear();
  add_named_keys(command, args, keys);
  return std::ranges::any_of(keys, [&](std::string_view key) {
    // A command that serves a waiter does what that one has asked for.
    if (!state.waiters.empty() && (may_serve_any || state.waiters.next(db, key, 0) != nullptr))
      return true;
    const Record* record =
        only_replaces ? nullptr : state.keyspace.find(db, KeyPlace(key), state.now_ms);
    return record != nullptr && is_partly_cold(record->value);
  });
}
}  // namespace

bool any_command_in(const CommandView& request, const CommandTest& test) {
  const CommandDefinition* command = command_by_number(request.command());
  std::vector<std::string_view> words;
  request.args(words);
  std::span<const std::string_view> args = words;
  while (command != nullptr) {
    if (test(*command, request.db(), args)) return true;
    if (!holds_a_command(*command) || args.size() <= arguments_before_nested) break;
    command = command_table().find(args.subspan(arguments_before_nested));
    if (command != nullptr) args = args.subspan(arguments_before_nested + command->name_words);
  }
  if (command == nullptr || !holds_encoded_commands(*command) || args.size() != 2) return false;
  for (std::string_view rest = args[1]; !rest.empty();) {
    const auto inner = CommandView::check(rest);
    if (!inner) break;
    rest.remove_prefix(inner->size_bytes());
    const bool may_stand_here =
        inner->command() != number::routed && inner->command() != command->number;
    if (may_stand_here && any_command_in(*inner, test)) return true;
  }
  return false;
}

bool names_unknown_value(const Execution& x) {
  if (!x.state().stored_values->has_unknown()) return false;
  std::vector<std::string_view> keys;
  add_named_keys(x.command(), x.args(), keys);
  return std::ranges::any_of(keys, [&](std::string_view key) {
    const Record* record = x.keyspace().find(x.db(), KeyPlace(key), x.now_ms());
    return record != nullptr && is_unknown(record->value);
  });
}

bool uses_unknown_value(const Execution& x) {
  return x.command().reach == Reach::keys && names_unknown_value(x) &&
         !only_replaces_keys(x.command(), x.args());
}

bool has_missing_content(const Value& value) {
  if (value.is_stored()) return value.stored().is_missing;
  if (!value.is(ValueType::stream))
    return value.has_stored_leaves() && CollectionTrees::of(value).missing_block() != nullptr;
  bool is_missing = false;
  value.stream().get().entries.blocks().visit(0, [&](const StreamBlock& block) {
    is_missing = block.packed.is_stored() && block.packed.stored().is_missing;
    return !is_missing;
  });
  return is_missing;
}

bool is_indexing_held_up(const StateData& state) {
  if (state.stored_values == nullptr || !state.stored_values->has_no_peers || !is_indexing(state))
    return false;
  bool is_held_up = false;
  state.keyspace.visit_next_to_index(build_rules(state), [&](const Record& record) {
    is_held_up |= has_missing_content(record.value);
  });
  return is_held_up && state.has(Feature::lone_lost_values);
}

bool may_use_cold_values(const StateData& state, const Entry& entry) {
  bool may = state.waiters.due(std::max(state.now_ms, entry.stamp_ms)).has_value();
  visit_expiring_hashes(state, entry, [&](const Value& hash) { may |= hash.has_stored_leaves(); });
  if (entry.kind != EntryKind::commands) return may && entry.kind == EntryKind::stamp;
  std::vector<std::string_view> keys;
  const CommandTest test = [&](const CommandDefinition& command, uint8_t db, auto args) {
    return command_may_use_cold_values(state, command, db, args, keys);
  };
  (void)each_section(entry.body().view(), [&](const SectionView& block) {
    if (!block.header().session) return;
    block.each(
        [&](uint64_t, const CommandView& request) { may = may || any_command_in(request, test); });
  });
  return may;
}

bool may_build_indexes(const StateData& state, const Entry& entry) {
  return entry.kind == EntryKind::commands || entry.kind == EntryKind::stamp ||
         !state.settings.tiering ||
         !level_has(std::max(state.feature_level, entry.feature_level), Feature::lone_lost_values);
}

bool uses_values_in_any_entry(const StateData& state) {
  return state.feeds != nullptr || is_indexing(state);
}

std::vector<uint64_t> EntrySteps::listed_in(const StateData& state, const Entry& entry) {
  std::vector<uint64_t> steps;
  if (entry.kind != EntryKind::commands || state.predates(Old::lost_values)) return steps;
  const auto list = find_leader_command(entry.body().view(), stop_calls_number);
  uint64_t step = 0;
  for (uint32_t i = 0; list && i < list->argc() && parse_unsigned(list->arg(i), step); ++i) {
    if (steps.empty() || step > steps.back()) steps.push_back(step);
  }
  return steps;
}

std::optional<ExpiringHashList> ExpiringHashList::of(const StateData& state, const Entry& entry) {
  if (!state.settings.tiering || entry.kind == EntryKind::stamp ||
      predates(std::max(state.feature_level, entry.feature_level), Old::lost_values))
    return std::nullopt;
  if (entry.kind != EntryKind::commands) return ExpiringHashList();  // it has no place for a list
  const auto command = find_leader_command(entry.body().view(), expire_hashes_number);
  if (!command) return std::nullopt;
  ExpiringHashList list;
  command->args(list.args_);
  return list;
}

void ExpiringHashList::visit_due(const StateData& state, int64_t time_ms,
                                 const Visit& visit) const {
  for (size_t i = 0; i + 1 < args_.size(); i += 2) {
    uint64_t parsed = 0;
    if (!parse_unsigned(args_[i], parsed) || parsed >= databases) return;
    const auto db = static_cast<uint8_t>(parsed);
    const Record* hash = state.keyspace.find(db, KeyPlace(args_[i + 1]), INT64_MIN);
    if (hash != nullptr && hash->has_expired_fields(time_ms)) visit(db, *hash);
  }
}

std::span<const CommandDefinition> lost_value_commands() { return lost_value_definitions; }

}  // namespace coterie::state
