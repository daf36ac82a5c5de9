// See script_host.h. Most commands take time in proportion to their arguments, their reply or the
// memory that they add; what they remove was paid for when it was added. Listed here are those that
// can work long and show nothing for it, so that a loop of them ends too. The numbers are format.
#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/scripting/script_host.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr uint64_t steps_per_command = 60, steps_per_word = 20;

uint64_t bytes_of_words(script::Words words) {
  uint64_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  return bytes;
}

// Of the values that a command reads.
struct Sizes {
  uint64_t keys = 0, elements = 0;
  uint64_t sum = 0, first = 0, smallest = 0;  // in units
};

Sizes sizes_of(const StateData& state, uint8_t db, const CommandDefinition& command,
               script::Words words) {
  Sizes sizes;
  for (const KeySpecification& keys : command.keys) {
    const auto places = find_keys({&keys, 1}, words);
    if (!places || (keys.flags & key_ow) != 0) continue;
    for (const size_t place : *places) {
      const Record* record = state.keyspace.find(db, KeyPlace(words[place]), state.now_ms);
      const uint64_t elements = record == nullptr ? 0 : record->value.elements();
      const uint64_t units = record == nullptr ? 0 : elements + record->value.content_bytes() / 64;
      if (sizes.keys++ == 0) sizes.first = sizes.smallest = units;
      sizes.smallest = std::min(sizes.smallest, units);
      sizes.sum += units;
      sizes.elements += elements;
    }
  }
  return sizes;
}

uint64_t scanned_units(const CommandDefinition& command, script::Words words, uint64_t all) {
  const bool is_keys = command.script_cost.unit == CostUnit::keyspace;
  uint64_t count = is_keys ? all : 10;
  uint64_t pattern_bytes = is_keys ? words[1].size() : 0;
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    if (same_word(words[i], "match"))
      pattern_bytes = std::max<uint64_t>(pattern_bytes, words[i + 1].size());
    if (same_word(words[i], "count"))
      count = std::max(count, static_cast<uint64_t>(parse_integer(words[i + 1]).value_or(0)));
  }
  constexpr uint64_t for_empty_slots = 100;
  return for_empty_slots + std::min(count, all) * (1 + pattern_bytes / 32);
}

uint64_t units_of(CostUnit unit, const StateData& state, uint8_t db,
                  const CommandDefinition& command, script::Words words) {
  const Sizes sizes = sizes_of(state, db, command, words);
  switch (unit) {
    case CostUnit::nothing:
      break;
    case CostUnit::values:
      return sizes.sum;
    case CostUnit::smallest_value:
      return sizes.smallest * sizes.keys;
    case CostUnit::first_value:
      return sizes.first * sizes.keys;
    case CostUnit::value_per_word:
      return sizes.first * words.size();
    case CostUnit::product:
      return sizes.first * (sizes.sum - sizes.first);
    case CostUnit::keys:
      return sizes.keys;
    case CostUnit::words:
      return words.size();
    case CostUnit::bytes:
      return bytes_of_words(words);
    case CostUnit::scanned:
    case CostUnit::keyspace:
      return scanned_units(command, words,
                           sizes.keys == 0 ? state.keyspace.records(db) : sizes.elements);
  }
  return 0;
}

}  // namespace

uint64_t steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                  script::Words words) {
  const uint64_t steps =
      steps_per_command + steps_per_word * words.size() + bytes_of_words(words) / 8;
  const ScriptCost& cost = command.script_cost;
  if (cost.unit == CostUnit::nothing || (cost.notes_work && !state.predates(Old::noted_work)))
    return steps;
  return steps + cost.steps_per_unit * units_of(cost.unit, state, db, command, words);
}

uint64_t StoredReads::steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                               script::Words words) {
  constexpr uint64_t steps_per_read = 600, bytes_per_step = 8, block_bytes = 16u << 10;
  if (!state.settings.tiering || !state.has(Feature::charged_work) ||
      !uses_contents(command, words.subspan(command.name_words)))
    return 0;
  uint64_t steps = 0;
  for (const size_t at : find_keys(command.keys, words).value_or(std::vector<size_t>{})) {
    const KeyPlace place(words[at]);
    const Record* record = state.keyspace.find(db, place, state.now_ms);
    const uint64_t bytes =
        record == nullptr ? 0 : record->footprint().storable_at(state.feature_level);
    if (bytes == 0) continue;
    const bool is_recent =
        std::exchange(recent_[place.hash % recent_.size()], place.hash) == place.hash;
    // Of a larger value, each call may need another block.
    if (record->value.can_be_stored() && bytes <= 64 * block_bytes) {
      steps += is_recent ? 0 : steps_per_read + bytes / bytes_per_step;
    } else {
      steps += steps_per_read + (is_recent ? 0 : std::min(bytes, block_bytes) / bytes_per_step);
    }
  }
  return steps;
}

}  // namespace coterie::state
