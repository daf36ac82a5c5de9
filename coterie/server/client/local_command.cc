// See local_command.h.
#include "coterie/server/client/local_command.h"

#include <algorithm>
#include <vector>

namespace coterie::server {

using state::CommandDefinition;

// Each at the end of its file.
std::span<const CommandDefinition> client_commands();       // commands_client.cc
std::span<const CommandDefinition> cluster_commands();      // commands_cluster.cc
std::span<const CommandDefinition> command_commands();      // commands_command.cc
std::span<const CommandDefinition> config_commands();       // commands_config.cc
std::span<const CommandDefinition> connection_commands();   // commands_connection.cc
std::span<const CommandDefinition> coterie_commands();      // commands_coterie.cc
std::span<const CommandDefinition> info_commands();         // commands_info.cc
std::span<const CommandDefinition> pubsub_commands();       // commands_pubsub.cc
std::span<const CommandDefinition> transaction_commands();  // commands_transaction.cc
std::span<const CommandDefinition> wait_commands();         // commands_wait.cc

namespace {

std::string upper(std::string_view word) {
  std::string out(word);
  for (char& c : out) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return out;
}

// `text` as lines below what it explains.
void add_lines(std::vector<std::string>& lines, std::string_view text) {
  for (size_t end = 0; end != text.npos; text.remove_prefix(std::min(end + 1, text.size()))) {
    end = text.find('\n');
    lines.push_back("    " + std::string(text.substr(0, end)));
  }
}

// HELP: written from the definitions of the subcommands.
void reply_help(const CommandDefinition& command, ReplyBuilder& reply) {
  std::vector<std::string> lines{upper(command.name) +
                                 " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  if (!command.alone.empty()) {
    lines.emplace_back("(no subcommand)");
    add_lines(lines, command.alone);
  }
  for (const CommandDefinition& subcommand : command.subcommands) {
    if (subcommand.summary.empty()) continue;
    lines.push_back(upper(subcommand.name.substr(command.name.size() + 1)));
    if (!subcommand.arguments.empty()) lines.back().append(" ").append(subcommand.arguments);
    add_lines(lines, subcommand.summary);
  }
  lines.emplace_back("HELP");
  add_lines(lines, "Print this help.");
  reply.array(lines.size());
  for (const std::string& line : lines) reply.simple(line);
}

}  // namespace

const state::CommandTable& command_table() {
  static const state::CommandTable table = [] {
    const std::vector<state::CommandTable::Part> parts = {
        client_commands(),  command_commands(), config_commands(), connection_commands(),
        coterie_commands(), info_commands(),    pubsub_commands(), transaction_commands(),
        cluster_commands(), wait_commands()};
    return state::CommandTable(parts, &state::command_table());
  }();
  return table;
}

Outcome run_local(const CommandDefinition& command, LocalCall& call) {
  if (command.run_locally != nullptr) return command.run_locally(call);
  reply_help(*command_table().find(call.words[0]), call.reply);
  return Outcome::done;
}

bool same_word(std::string_view any_case, std::string_view lower_case) {
  return std::equal(any_case.begin(), any_case.end(), lower_case.begin(), lower_case.end(),
                    [](char a, char b) {
                      return (a >= 'A' && a <= 'Z' ? static_cast<char>(a - 'A' + 'a') : a) == b;
                    });
}

}  // namespace coterie::server
