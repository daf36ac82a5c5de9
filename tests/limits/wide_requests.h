// Data of every type, and the requests that reach as much of them as a command can. The requests are derived
// from the synopsis in the command's definition.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/limits/synopsis.h"

namespace coterie::state::wide {

using synopsis::swept_commands;
using synopsis::Words;

inline constexpr int family_bytes = 3 << 20;  // of the values, at least

// Keys of one type.
struct Family {
  std::string_view name;
  std::string_view groups;  // of the commands that work on it, besides the generic ones
  int keys;
  std::vector<Words> (*fill)(int key);
};

// These are swept too, but no large value is a number, and no library, digest or dump is at hand.
bool always_fails(const CommandDefinition& command);

const std::vector<Family>& families();
std::vector<Words> requests_to_fill(const Family& family);
bool works_on(const CommandDefinition& command, const Family& family);

std::vector<Words> forms_of(const CommandDefinition& command);
// One request for each key of the family, or a single one if the form names all of them or none.
std::vector<Words> requests_of(const Words& form, const Family& family);

}  // namespace coterie::state::wide
