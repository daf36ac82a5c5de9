// See imported_commands.h.
#include "coterie/server/state/execution/imported_commands.h"

#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

bool can_be_imported(const CommandDefinition& command, uint16_t feature_level) {
  return is_known_at(command, feature_level) && command.run != nullptr && !holds_a_command(command);
}

const CommandDefinition* standby_command(const CommandTable& table, std::string_view name) {
  for (uint16_t number = standby_catalog_number; number <= standby_writers_number; ++number) {
    if (table.by_number(number)->name == name) return table.by_number(number);
  }
  return nullptr;
}

}  // namespace

std::optional<std::vector<ImportedCommand>> imported_commands(const CommandTable& table,
                                                              ImportWords rest,
                                                              uint16_t feature_level,
                                                              bool of_standby) {
  std::vector<ImportedCommand> commands;
  while (!rest.empty()) {
    if (rest.size() < 3) return std::nullopt;
    const int64_t db = parse_integer(rest[0]).value_or(-1);
    const int64_t count = parse_integer(rest[1]).value_or(0);
    if (db < 0 || db >= databases || count < 1 || count > std::ssize(rest) - 2) return std::nullopt;
    const ImportWords words = rest.subspan(2, static_cast<size_t>(count));
    const CommandDefinition* command = table.find(words);
    if (command == nullptr && of_standby) command = standby_command(table, words[0]);
    if (command != nullptr && !can_be_imported(*command, feature_level)) command = nullptr;
    commands.push_back({static_cast<uint8_t>(db), command, words});
    rest = rest.subspan(2 + words.size());
  }
  return commands;
}

}  // namespace coterie::state
