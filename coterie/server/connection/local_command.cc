// See local_command.h.
#include "coterie/server/connection/local_command.h"

#include <algorithm>
#include <vector>

#include "coterie/server/connection/errors.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {

using state::CommandDefinition;

// Each at the end of its file.
std::span<const CommandDefinition> acl_commands();          // commands_acl.cc
std::span<const CommandDefinition> client_commands();       // commands_client.cc
std::span<const CommandDefinition> cluster_commands();      // commands_cluster.cc
std::span<const CommandDefinition> command_commands();      // commands_command.cc
std::span<const CommandDefinition> config_commands();       // commands_config.cc
std::span<const CommandDefinition> connection_commands();   // commands_connection.cc
std::span<const CommandDefinition> coterie_commands();      // commands_coterie.cc
std::span<const CommandDefinition> info_commands();         // commands_info.cc
std::span<const CommandDefinition> latency_commands();      // commands_latency.cc
std::span<const CommandDefinition> memory_commands();       // commands_memory.cc
std::span<const CommandDefinition> pubsub_commands();       // commands_pubsub.cc
std::span<const CommandDefinition> server_commands();       // commands_server.cc
std::span<const CommandDefinition> transaction_commands();  // commands_transaction.cc
std::span<const CommandDefinition> wait_commands();         // commands_wait.cc

// Its definitions stand with OBJECT, in the state's table, which cannot name it.
Outcome run_object_usage(LocalCall& call);  // commands_key_usage.cc

namespace {

// `text` as lines below what it explains.
void add_lines(std::vector<std::string>& lines, std::string_view text) {
  for (size_t end = 0; end != text.npos; text.remove_prefix(std::min(end + 1, text.size()))) {
    end = text.find('\n');
    lines.push_back("    " + std::string(text.substr(0, end)));
  }
}

}  // namespace

void reply_help(const CommandDefinition& command, ReplyBuilder& reply) {
  std::vector<std::string> lines{upper_case(command.name) +
                                 " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  if (!command.alone.empty()) {
    lines.emplace_back("(no subcommand)");
    add_lines(lines, command.alone);
  }
  for (const CommandDefinition& subcommand : command.subcommands) {
    if (subcommand.summary.empty()) continue;
    lines.push_back(upper_case(subcommand.name.substr(command.name.size() + 1)));
    if (!subcommand.arguments.empty()) lines.back().append(" ").append(subcommand.arguments);
    add_lines(lines, subcommand.summary);
  }
  lines.emplace_back("HELP");
  add_lines(lines, "Print this help.");
  reply.array(lines.size());
  for (const std::string& line : lines) reply.simple(line);
}

const state::CommandTable& command_table() {
  static const state::CommandTable table = [] {
    const std::vector<state::CommandTable::Part> parts = {
        acl_commands(),     latency_commands(), memory_commands(), server_commands(),
        client_commands(),  command_commands(), config_commands(), connection_commands(),
        coterie_commands(), info_commands(),    pubsub_commands(), transaction_commands(),
        cluster_commands(), wait_commands()};
    return state::CommandTable(parts, &state::command_table());
  }();
  return table;
}

const CommandDefinition* find_by_whole_name(std::string_view name) {
  const size_t bar = name.find('|');
  if (bar == name.npos) return command_table().find(name);
  const std::string_view words[] = {name.substr(0, bar), name.substr(bar + 1)};
  const CommandDefinition* command = command_table().find(words);
  return command != nullptr && command->name_words == 2 ? command : nullptr;
}

Outcome LocalCall::ok() {
  reply.simple("OK");
  return Outcome::done;
}

Outcome LocalCall::refuse(std::string_view error) {
  reply.error(error);
  return Outcome::done;
}

Outcome LocalCall::text(std::string_view lines) {
  reply.raw(resp::reply_text(lines).view());
  return Outcome::done;
}

Outcome run_local(const CommandDefinition& command, LocalCall& call) {
  if (command.run_locally != nullptr) return command.run_locally(call);
  if (command.name == "object|idletime" || command.name == "object|freq")
    return run_object_usage(call);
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
