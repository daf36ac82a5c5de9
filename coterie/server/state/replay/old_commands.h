// Which commands and options the levels below Feature::baseline had. An entry of such a level gets the
// refusal that it got at the time, because ONCE or a script may have stored it. The commands
// themselves know only today's syntax.
//
// `command` is a name as in CommandDefinition. These tables are part of the format.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace coterie::state::replay {

// REQUIRES: the baseline has the command
uint16_t first_level_of_command(std::string_view command);

// Whether the command took no optional arguments yet.
bool had_exact_arity(std::string_view command, uint16_t level);

// The place of an option that the level did not have yet. With an empty word there, the command answers
// as it did then. None: `args` need no change.
std::optional<size_t> place_of_later_option(std::string_view command,
                                            std::span<const std::string_view> args, uint16_t level);

}  // namespace coterie::state::replay
