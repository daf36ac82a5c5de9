// See writers.h.
#include "coterie/operate/import/writers.h"

#include <algorithm>
#include <optional>
#include <sstream>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

// `name`: as in "del" or "xgroup|create".
bool is_name_of_write(std::string_view name) {
  const size_t bar = name.find('|');
  const std::string_view words[] = {name.substr(0, bar), name.substr(bar + 1)};
  const state::CommandDefinition* command =
      state::command_table().find(Words(words, bar == name.npos ? 1 : 2));
  return command != nullptr && command->has(state::flag_write);
}

// The text behind `label`, up to the next blank or comma.
std::string_view value_behind(std::string_view line, std::string_view label) {
  const size_t at = line.find(label);
  if (at == line.npos) return {};
  line.remove_prefix(at + label.size());
  return line.substr(0, line.find_first_of(" ,\r"));
}

// None: the server does not tell.
Result<std::optional<resp::Value>> ask_if_allowed(Primary& primary,
                                                  std::initializer_list<std::string_view> words) {
  Result<resp::Value> reply = primary.ask(words);
  if (reply) return *std::move(reply);
  if (reply.error().fault != Fault::refused) return std::unexpected(reply.error());
  return std::nullopt;
}

Result<bool> refuses_all_writes(Primary& primary) {
  COTERIE_TRY(setting, ask_if_allowed(primary, {"CONFIG", "GET", "min-replicas-to-write"}));
  if (!setting || setting->elements.size() != 2) return false;
  COTERIE_TRY(info, primary.ask({"INFO", "replication"}));
  // It is absent if the rule is switched off.
  const auto good = state::parse_integer(info_fields(info.text)["min_slaves_good_slaves"]);
  const auto connected = state::parse_integer(info_fields(info.text)["connected_slaves"]);
  return good && state::parse_integer(setting->elements[1].text) > connected;
}

// A server remembers only the last command of each client.
bool lists_a_writer(const std::string& clients) {
  constexpr std::string_view may_write[] = {"eval", "evalsha", "fcall", "exec", "wait", "waitaof"};
  std::istringstream lines(clients);
  for (std::string line; std::getline(lines, line);) {
    const std::string_view last = value_behind(line, " cmd=");
    if (last == "restore-asking") continue;  // another node keeps its connection after MIGRATE
    const bool is_in_transaction = value_behind(line, " flags=").find('x') != line.npos;
    if (is_name_of_write(last) || std::ranges::count(may_write, last) > 0 || is_in_transaction)
      return true;
  }
  return false;
}

}  // namespace

Result<uint64_t> calls_of_writes(Source& source) {
  constexpr std::string_view prefix = "cmdstat_";
  uint64_t calls = 0;
  for (Primary& primary : source.primaries) {
    COTERIE_TRY(info, ask_if_allowed(primary, {"INFO", "commandstats"}));
    for (const auto& [name, figures] : info_fields(info ? info->text : "")) {
      if (name.starts_with(prefix) && is_name_of_write(name.substr(prefix.size())))
        calls += static_cast<uint64_t>(
            state::parse_integer(value_behind(figures, "calls=")).value_or(0));
    }
  }
  return calls;
}

Result<bool> may_have_pausing_writer(Source& source) {
  for (Primary& primary : source.primaries) {
    COTERIE_TRY(clients, ask_if_allowed(primary, {"CLIENT", "LIST", "TYPE", "normal"}));
    if (clients && !lists_a_writer(clients->text)) continue;
    COTERIE_TRY(is_closed, refuses_all_writes(primary));
    if (!is_closed) return true;
  }
  return false;
}

}  // namespace coterie::importer
