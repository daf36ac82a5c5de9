// The commands that a step of COTERIE IMPORT holds (docs/formats/import.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/server/state/execution/command_table.h"

namespace coterie::state {

// A step may name these only in a standby cluster (standby_commands.h).
inline constexpr uint16_t standby_catalog_number = 1294;
inline constexpr uint16_t standby_names_number = 1295;
inline constexpr uint16_t standby_revision_number = 1296;
inline constexpr uint16_t standby_filter_number = 1297;
inline constexpr uint16_t standby_writers_number = 1298;

using ImportWords = std::span<const std::string_view>;

struct ImportedCommand {
  uint8_t db = 0;
  const CommandDefinition* command = nullptr;  // nullptr: it cannot be imported
  ImportWords words;                           // its name first

  ImportWords args() const { return words.subspan(command->name_words); }
};

// Each is a database, a number of words, and the words. None: they are malformed.
std::optional<std::vector<ImportedCommand>> imported_commands(const CommandTable& table,
                                                              ImportWords rest,
                                                              uint16_t feature_level,
                                                              bool of_standby);

}  // namespace coterie::state
