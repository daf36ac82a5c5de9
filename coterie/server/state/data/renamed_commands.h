// Commands that clients and scripts must call by another name, or cannot call at all, as after Redis'
// rename-command. The list is a text such as "flushall= config=secret", which is empty if nothing is
// renamed. It is a setting of the cluster, because every replica runs the scripts. Its form is format.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::state {

inline constexpr std::string_view renamed_commands_setting = "renamed-commands";

struct Renaming {
  std::string command;
  std::string name;  // empty: the command is removed
};

// It knows no table of commands. The errors quote no new name, since that is a secret.
Result<std::vector<Renaming>> parse_renamings(std::string_view list);
std::string list_of_renamings(std::span<const Renaming> renamings);

// The name of the command that `word` calls, in any case: `word` itself, or a part of `list`.
// None: its command was renamed or removed.
std::optional<std::string_view> command_called_by(std::string_view list, std::string_view word);

}  // namespace coterie::state
