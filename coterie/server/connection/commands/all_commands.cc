// See all_commands.h.
#include "coterie/server/connection/commands/all_commands.h"

#include <vector>

#include "coterie/server/state/all_commands.h"

namespace coterie::server {

using state::CommandDefinition;

// Each at the end of its file.
std::span<const CommandDefinition> acl_commands();            // acl.cc
std::span<const CommandDefinition> client_commands();         // client.cc
std::span<const CommandDefinition> cluster_commands();        // cluster.cc
std::span<const CommandDefinition> command_commands();        // command.cc
std::span<const CommandDefinition> config_commands();         // config.cc
std::span<const CommandDefinition> connection_commands();     // connection.cc
std::span<const CommandDefinition> coterie_commands();        // coterie.cc
std::span<const CommandDefinition> eventual_commands();       // eventual.cc
std::span<const CommandDefinition> hotkeys_commands();        // hotkeys.cc
std::span<const CommandDefinition> info_commands();           // info.cc
std::span<const CommandDefinition> key_usage_commands();      // key_usage.cc
std::span<const CommandDefinition> latency_commands();        // latency.cc
std::span<const CommandDefinition> memory_commands();         // memory.cc
std::span<const CommandDefinition> pubsub_commands();         // pubsub.cc
std::span<const CommandDefinition> server_commands();         // server.cc
std::span<const CommandDefinition> cursor_commands();         // cursors.cc
std::span<const CommandDefinition> search_config_commands();  // search_config.cc
std::span<const CommandDefinition> transaction_commands();    // transaction.cc
std::span<const CommandDefinition> wait_commands();           // wait.cc

const state::CommandTable& command_table() {
  static const state::CommandTable table = [] {
    const std::vector<state::CommandTable::Part> parts = {
        acl_commands(),         latency_commands(), memory_commands(),       server_commands(),
        cursor_commands(),      client_commands(),  command_commands(),      config_commands(),
        connection_commands(),  coterie_commands(), info_commands(),         pubsub_commands(),
        transaction_commands(), cluster_commands(), wait_commands(),         key_usage_commands(),
        eventual_commands(),    hotkeys_commands(), search_config_commands()};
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

}  // namespace coterie::server
