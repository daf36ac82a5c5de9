// See errors.h.
#include "coterie/server/connection/clients/errors.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::server {

namespace {

constexpr size_t shown_bytes_max = 128;

// As much of a word as fits, up to a zero byte: Redis prints it as a C string.
std::string_view shown(std::string_view word, size_t bytes_max) {
  return word.substr(0, bytes_max).substr(0, word.substr(0, bytes_max).find('\0'));
}

}  // namespace

std::string upper_case(std::string_view word) {
  std::string out(word);
  for (char& c : out) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return out;
}

std::string unknown_command_error(Words words) {
  std::string args;
  for (size_t i = 1; i < words.size() && args.size() < shown_bytes_max; ++i) {
    args += fmt::format("'{}' ", shown(words[i], shown_bytes_max - args.size()));
  }
  return fmt::format("ERR unknown command '{}', with args beginning with: {}",
                     shown(words[0], shown_bytes_max), args);
}

std::string unknown_subcommand_error(std::string_view command, std::string_view subcommand) {
  // Tools such as `redis-cli --cluster reshard` send these.
  constexpr std::string_view assign_slots[] = {
      "ADDSLOTS",     "ADDSLOTSRANGE", "CANCELSLOTMIGRATIONS",
      "DELSLOTS",     "DELSLOTSRANGE", "FLUSHSLOTS",
      "MIGRATESLOTS", "MIGRATION",     "SETSLOT"};
  const std::string_view name = shown(subcommand, shown_bytes_max);
  if (command == "cluster" && std::ranges::count(assign_slots, upper_case(name)) > 0)
    return fmt::format(
        "ERR unknown subcommand '{}'. Slots are moved with `coterie shard`, or COTERIE SHARD.",
        name);
  return fmt::format("ERR unknown subcommand '{}'. Try {} HELP.", name, upper_case(command));
}

std::string subcommand_syntax_error(Words words) {
  return fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                     shown(words[1], shown_bytes_max), upper_case(words[0]));
}

std::string wrong_arity_error(std::string_view command) {
  return fmt::format("ERR wrong number of arguments for '{}' command", command);
}

std::string subscriber_error(std::string_view command) {
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      command);
}

}  // namespace coterie::server
