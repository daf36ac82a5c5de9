// See data_commands.h.
#include "coterie/tools/trial/checks/data_commands.h"

#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::trial {

bool is_data_command(const state::CommandDefinition& command) {
  using state::CommandClass;
  return command.number != 0 && command.subcommands.empty() &&
         (command.kind == CommandClass::read || command.kind == CommandClass::write ||
          command.kind == CommandClass::blocking);
}

std::span<const workload::CommandSyntax> data_commands() {
  static const std::vector<workload::CommandSyntax> all = [] {
    std::vector<workload::CommandSyntax> found;
    const auto add = [&](const state::CommandDefinition& command, std::string_view group) {
      constexpr uint16_t last_level_drawn = 7;  // so that recorded seeds keep their meaning
      if (!is_data_command(command) || !is_known_at(command, last_level_drawn)) return;
      found.push_back(
          {command.name, group, command.arguments, command.kind == state::CommandClass::read});
    };
    for (const state::CommandDefinition* command : state::all_commands()) {
      add(*command, name_of(command->family));
      for (const state::CommandDefinition& subcommand : command->subcommands)
        add(subcommand, name_of(command->family));
    }
    return found;
  }();
  return all;
}

std::span<const workload::CommandSyntax> sparing_commands() {
  static const std::vector<workload::CommandSyntax> all = [] {
    std::vector<workload::CommandSyntax> found;
    for (const workload::CommandSyntax& command : data_commands()) {
      if (!command.name.starts_with("flush") && command.name != "swapdb") found.push_back(command);
    }
    return found;
  }();
  return all;
}

const state::CommandDefinition* command_named(const std::vector<std::string>& words) {
  return state::command_table().find(std::vector<std::string_view>(words.begin(), words.end()));
}

RequestParts parts_of_request(std::string_view bytes) {
  const auto view = state::CommandView::trusted(bytes);
  RequestParts parts{*state::command_by_number(view.command()), view.db(), {}};
  view.args(parts.args);
  return parts;
}

std::vector<state::CommandView> requests_within(std::string_view bytes) {
  std::vector<state::CommandView> requests;
  for (; !bytes.empty(); bytes.remove_prefix(requests.back().size_bytes()))
    requests.push_back(state::CommandView::trusted(bytes));
  return requests;
}

workload::model::Command model_command(const state::CommandDefinition& command, uint8_t db,
                                       std::span<const std::string_view> args) {
  workload::model::Command result{db, std::string(command.name), {args.begin(), args.end()}};
  std::vector<std::string_view> words(command.name_words, command.name);
  words.insert(words.end(), args.begin(), args.end());
  for (const size_t place : state::find_keys(command.keys, words).value_or(std::vector<size_t>()))
    result.keys.emplace_back(words[place]);
  return result;
}

resp::Value as_received(std::string_view reply, resp::Protocol protocol) {
  PayloadBuilder bytes;
  resp::append_converted(bytes, reply, protocol);
  resp::ReplyParser parser;
  parser.feed(bytes.view());
  auto value = parser.next();
  COTERIE_ASSERT(value.has_value() && value->has_value());
  return **std::move(value);
}

}  // namespace coterie::trial
