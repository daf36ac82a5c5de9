// See lost_values.h.
#include "coterie/server/state/lost_values.h"

#include <algorithm>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/leader_block.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/scope.h"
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
     .feature_level = first_level_of(Feature::lost_values),
     .family = Family::internal,
     .summary = "Stops and undoes the scripts of this entry that make these calls.",
     .arguments = "[call ...]"},
    {.number = expire_hashes_number,
     .name = "expire-hashes",
     .arity = -1,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::lost_values),
     .family = Family::internal,
     .summary = "Names the only hashes from which this entry removes expired fields.",
     .arguments = "[db key ...]"},
};
}  // namespace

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

bool meets_lost_value(const StateData& state, const CommandDefinition& command, uint8_t db,
                      std::span<const std::string_view> args) {
  const StoredValues* values = state.stored_values.get();
  if (values == nullptr || !values->has_no_peers || values->are_all_cached()) return false;
  WantedValues wanted;
  do {
    want_values(state, command, db, args, wanted);
    if (!wanted.try_load()) return true;
  } while (wanted.take_second_look());
  if (!values->is_beyond_repair || command.family != Family::stream) return false;
  // Claims, deletions and trimming read blocks that cannot be foreseen.
  std::vector<std::string_view> keys;
  add_named_keys(command, args, keys);
  return std::ranges::any_of(keys, [&](std::string_view key) {
    const Record* record = state.keyspace.find(db, KeyPlace(key), state.now_ms);
    return record != nullptr && has_missing_content(record->value);
  });
}

void ScriptCalls::stop_by(const StateData& state, const CommandView& stop_calls) {
  if (!state.has(Feature::lost_values)) return;
  uint64_t call = 0;
  for (uint32_t i = 0; i < stop_calls.argc() && parse_unsigned(stop_calls.arg(i), call); ++i) {
    if (stopped_.empty() || call > stopped_.back()) stopped_.push_back(call);
  }
}

bool ScriptCalls::stops(const StateData& state, const CommandDefinition& command, uint8_t db,
                        std::span<const std::string_view> args) {
  ++count_;
  if (probes_ && meets_lost_value(state, command, db, args)) stopped_.push_back(count_);
  return std::ranges::binary_search(stopped_, count_);
}

std::optional<ExpiringHashList> ExpiringHashList::of(const StateData& state, const Entry& entry) {
  if (!state.settings.tiering || entry.kind == EntryKind::stamp ||
      !level_has(std::max(state.feature_level, entry.feature_level), Feature::lost_values))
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
