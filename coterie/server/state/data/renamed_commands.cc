// See renamed_commands.h.
#include "coterie/server/state/data/renamed_commands.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"

namespace coterie::state {

namespace {

constexpr size_t renamings_bytes_max = 8u << 10;

std::string_view take_renaming(std::string_view& list) {
  const std::string_view first = list.substr(0, list.find(' '));
  list.remove_prefix(std::min(first.size() + 1, list.size()));
  return first;
}

bool is_same_name(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

}  // namespace

Result<std::vector<Renaming>> parse_renamings(std::string_view list) {
  if (list.size() > renamings_bytes_max)
    return fail(Fault::invalid, "the list has more than 8 KiB");
  std::vector<Renaming> all;
  std::set<std::string> commands, names;
  while (!list.empty()) {
    const std::string one = in_lower_case(take_renaming(list));
    if (one.empty()) continue;
    const size_t equals = one.find('=');
    if (equals == 0 || equals == std::string::npos ||
        std::ranges::any_of(one, [](unsigned char c) { return c < ' '; }))
      return fail(Fault::invalid, "write COMMAND=NAME, or COMMAND= to remove it, between spaces");
    const Renaming& added = all.emplace_back(one.substr(0, equals), one.substr(equals + 1));
    if (!commands.insert(added.command).second)
      return fail(Fault::invalid, "a command is renamed twice");
    if (!added.name.empty() && !names.insert(added.name).second)
      return fail(Fault::invalid, "two commands have the same new name");
  }
  return all;
}

std::string list_of_renamings(std::span<const Renaming> renamings) {
  std::string list;
  for (const Renaming& one : renamings)
    list += fmt::format("{}{}={}", list.empty() ? "" : " ", one.command, one.name);
  return list;
}

std::optional<std::string_view> command_called_by(std::string_view list, std::string_view word) {
  bool is_gone = false;
  while (!list.empty() && !word.empty()) {
    const std::string_view one = take_renaming(list), command = one.substr(0, one.find('='));
    if (is_same_name(word, one.substr(std::min(command.size() + 1, one.size())))) return command;
    is_gone |= is_same_name(word, command);
  }
  return is_gone ? std::nullopt : std::optional(word);
}

}  // namespace coterie::state
