// Requests that are derived from the synopses in the command table, so that a sweep includes a new command
// by itself.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/execution/command.h"

namespace coterie::state::synopsis {

using Words = std::vector<std::string>;

Words split(const std::string& text);  // at spaces

// Those that the state executes for clients.
std::vector<const CommandDefinition*> swept_commands();

struct Vocabulary {
  // What a word of a synopsis stands for; empty: nothing. `command` is the first word of the name.
  std::string (*meaning_of)(const std::string& word, std::string_view command);
  // Further arguments, by the names of their commands. In the first argument, a slash is a space.
  std::multimap<std::string_view, std::string> written;
};

// Without options, with each of them, and with all. Some of these combinations are syntax errors.
std::vector<Words> forms_of(const CommandDefinition& command, const Vocabulary& vocabulary);

}  // namespace coterie::state::synopsis
