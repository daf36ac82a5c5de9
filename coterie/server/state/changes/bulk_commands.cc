// See bulk_commands.h.
#include "coterie/server/state/changes/bulk_commands.h"

#include <algorithm>
#include <string_view>

#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using BulkEffect = BulkCommandWatch::Effect;

constexpr uint64_t bulk_bytes_least = 256;

std::optional<BulkEffect> bulk_effect_of(std::string_view name) {
  using enum BulkCommandWatch::Effect;
  static constexpr std::pair<std::string_view, BulkEffect> effects[] = {
      // clang-format off
      {"sunionstore", fills_first_key}, {"sinterstore", fills_first_key}, {"sdiffstore", fills_first_key},
      {"zunionstore", fills_first_key}, {"zinterstore", fills_first_key}, {"zdiffstore", fills_first_key},
      {"zrangestore", fills_first_key}, {"bitop", fills_first_key},
      {"copy", fills_second_key}, {"move", fills_second_key}, {"rename", fills_second_key},
      {"renamenx", fills_second_key}, {"sort", fills_second_key},
      {"lrem", shrinks_keys}, {"zremrangebyscore", shrinks_keys}, {"zremrangebyrank", shrinks_keys},
      {"zremrangebylex", shrinks_keys}, {"zpopmin", shrinks_keys}, {"zpopmax", shrinks_keys},
      {"zmpop", shrinks_keys}, {"bzmpop", shrinks_keys}, {"json.arrtrim", shrinks_keys},
      {"json.arrinsert", shifts_in_key}, {"json.strappend", shifts_in_key},
      {"swapdb", on_databases}, {"flushdb", on_databases}, {"flushall", on_databases},
      // clang-format on
  };
  for (const auto& [known, effect] : effects) {
    if (known == name) return effect;
  }
  return std::nullopt;
}

// These name one element, unless they have a count.
bool changes_one_element(std::string_view name, std::span<const std::string_view> args) {
  if (name.starts_with("zpop")) return args.size() < 2;
  return name == "lrem" && (args[1] == "1" || args[1] == "-1");
}

std::optional<uint8_t> database_in(std::string_view word) {
  const auto number = parse_integer(word);
  if (!number || *number < 0 || *number >= databases) return std::nullopt;
  return static_cast<uint8_t>(*number);
}

// In the order of the arguments.
std::vector<BulkCommand::Key> keys_of_bulk_command(const Execution& x) {
  std::vector<size_t> places;
  for (const ArgumentRun& run : keys_of_request(x.command(), x.args()).keys) {
    for (size_t i = 0; i < run.count; ++i) places.push_back(run.first + i * run.step);
  }
  std::ranges::sort(places);
  std::vector<BulkCommand::Key> keys;
  keys.reserve(places.size());
  for (const size_t place : places) keys.push_back({x.db(), std::string(x.arg(place))});
  if (x.command().quota == QuotaUse::moved_key)
    keys.push_back({database_in(x.arg(1)).value_or(x.db()), std::string(x.arg(0))});
  // The option of COPY.
  for (size_t i = 2; x.command().has(trait_names_database) && i + 1 < x.argc(); ++i) {
    if (same_word(x.arg(i), "DB")) keys.back().db = database_in(x.arg(++i)).value_or(x.db());
  }
  return keys;
}

const Record* record_even_if_expired(const Keyspace& keys, const BulkCommand::Key& key) {
  const Keyspace::SlotTable* table = keys.slot_table(key.db, keys.slot_of(key.name));
  const SharedRecord* found =
      table != nullptr ? table->find(RecordTraits::Probe{key.name}) : nullptr;
  return found != nullptr ? found->get() : nullptr;
}

uint64_t content_bytes_of(const Record* record) {
  return record != nullptr ? record->value.content_bytes() : 0;
}

// A follower still has what has expired, and its commands would see that.
bool is_partly_expired(const Record& record, int64_t now_ms) {
  return record.expired(now_ms) ||
         (record.value.has_field_deadlines() && record.value.field_deadlines().first_ms <= now_ms);
}

// Without what happens to feeds, whose streams stay where they are.
FollowedCopy after_change_of_databases(const BulkCommand& command) {
  FollowedData data = *command.before;
  const std::string& name = command.words[0];
  if (name == "swapdb") {
    const auto first = database_in(command.words[1]), second = database_in(command.words[2]);
    if (!first || !second || first == second) return nullptr;
    data.keyspace.swap(*first, *second);
  }
  for (uint8_t db = 0; db < databases; ++db) {
    if (name == "flushall" || (name == "flushdb" && db == command.db)) data.keyspace.flush(db);
  }
  return std::make_shared<const FollowedData>(std::move(data));
}

}  // namespace

FollowedCopy freeze_for_followers(const StateData& state) {
  FollowedData data{state.keyspace, state.libraries, state.now_ms, state.stored_values};
  data.keyspace.release_deadlines();
  return std::make_shared<const FollowedData>(std::move(data));
}

std::optional<BulkCommandWatch> BulkCommandWatch::before(const Execution& execution) {
  const std::string_view name = execution.command().name;
  const auto effect = bulk_effect_of(name);
  if (!effect || changes_one_element(name, execution.args())) return std::nullopt;
  const StateData& state = execution.state();
  BulkCommand command;
  command.db = execution.db();
  if (effect != Effect::on_databases) {
    command.keys = keys_of_bulk_command(execution);
    uint64_t bytes = 0;
    for (const BulkCommand::Key& key : command.keys) {
      const Record* record = record_even_if_expired(state.keyspace, key);
      if (record != nullptr && is_partly_expired(*record, state.now_ms)) return std::nullopt;
      bytes += content_bytes_of(record);
    }
    if (bytes < bulk_bytes_least || (effect == Effect::fills_second_key && command.keys.size() < 2))
      return std::nullopt;
  }
  command.words.emplace_back(name);
  command.words.insert(command.words.end(), execution.args().begin(), execution.args().end());
  command.before = freeze_for_followers(state);
  return BulkCommandWatch(*effect, std::move(command));
}

std::shared_ptr<const BulkCommand> BulkCommandWatch::after(const Execution& execution) && {
  if (effect_ == Effect::on_databases) {
    command_.after = after_change_of_databases(command_);
    if (command_.after == nullptr) return nullptr;
    for (uint8_t db = 0; db < databases; ++db) {
      const Keyspace &old = command_.before->keyspace, &now = command_.after->keyspace;
      if (old.records(db) == 0 || (now.records(db) > 0 && old.at_rank(db, 0) == now.at_rank(db, 0)))
        continue;
      command_.effect_bytes += old.footprint(db).nominal;
    }
  } else {
    measure_keys(execution.state().keyspace);
  }
  if (command_.effect_bytes < bulk_bytes_least) return nullptr;
  if (command_.after == nullptr) command_.after = freeze_for_followers(execution.state());
  return std::make_shared<const BulkCommand>(std::move(command_));
}

void BulkCommandWatch::measure_keys(const Keyspace& now) {
  for (size_t i = 0; i < command_.keys.size(); ++i) {
    const Record *old = record_even_if_expired(command_.before->keyspace, command_.keys[i]),
                 *current = record_even_if_expired(now, command_.keys[i]);
    if (current == nullptr || current == old) continue;
    const uint64_t old_bytes = content_bytes_of(old), bytes = content_bytes_of(current);
    if (effect_ == Effect::shrinks_keys) {
      command_.effect_bytes += old_bytes - std::min(old_bytes, bytes);
    } else if (effect_ == Effect::shifts_in_key) {
      command_.effect_bytes += bytes;
    } else if (i == (effect_ == Effect::fills_first_key ? 0u : 1u)) {
      command_.effect_bytes = bytes;
      // The others share the value with its source.
      if (effect_ == Effect::fills_first_key || command_.words[0] == "sort")
        command_.made_bytes = bytes;
    }
  }
}

}  // namespace coterie::state
