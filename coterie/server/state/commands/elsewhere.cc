// What the state knows of the commands that connections and nodes answer (server/connection). It
// decides what entries do, so it is part of the format.
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// Those that the versions up to feature level 2 knew: what the state machine has answered when ONCE or
// FENCE held one stands in logs. So this list stays as it is, whatever else connections learn.
// Those that scripts may call have the categories of the real ones, for the rules of users.
std::span<const CommandDefinition> commands_elsewhere() {
  static constexpr CommandDefinition elsewhere_definitions[] = {
      {.number = 800, .name = "subscribe", .arity = -2, .traits = trait_names_channels},
      {.number = 801, .name = "unsubscribe", .arity = -1},
      {.number = 803, .name = "psubscribe", .arity = -2, .traits = trait_names_patterns},
      {.number = 804, .name = "punsubscribe", .arity = -1},
      {.number = number::pubsub, .name = "pubsub", .arity = -2},
      {.number = 900, .name = "multi", .arity = 1},
      {.number = 901, .name = "exec", .arity = 1},
      {.number = 902, .name = "discard", .arity = 1},
      {.number = 903, .name = "watch", .arity = -2},
      {.number = 904, .name = "unwatch", .arity = 1},
      {.number = 1000,
       .name = "ping",
       .arity = -1,
       .flags = flag_fast | flag_of_script_host,
       .family = Family::connection},
      {.number = 1001,
       .name = "echo",
       .arity = 2,
       .flags = flag_fast | flag_of_script_host,
       .family = Family::connection},
      {.number = 1002, .name = "quit", .arity = -1},
      {.number = 1003, .name = "reset", .arity = 1},
      {.number = 1004, .name = "auth", .arity = -2},
      {.number = 1005, .name = "hello", .arity = -1},
      {.number = number::select,
       .name = "select",
       .arity = 2,
       .flags = flag_fast | flag_of_script_host,
       .family = Family::connection},
      {.number = 1007, .name = "client", .arity = -2},
      {.number = 1008, .name = "readonly", .arity = 1},
      {.number = 1009, .name = "readwrite", .arity = 1},
      {.number = number::info,
       .name = "info",
       .arity = -1,
       .flags = flag_of_script_host,
       .family = Family::server,
       .categories = acl_dangerous},
      {.number = 1104, .name = "role", .arity = 1},
      {.number = 1105, .name = "config", .arity = -2},
      {.number = 1106, .name = "command", .arity = -1},
      {.number = 1201, .name = "coterie", .arity = -2},
  };
  return elsewhere_definitions;
}

std::span<const CommandDefinition> commands_about_node() {
  constexpr auto named = [](std::string_view name, uint16_t level = 1) {
    return CommandDefinition{.name = name, .feature_level = level};
  };
  constexpr uint16_t later = first_level_of(Old::eventual);
  static const CommandDefinition all[] = {named("acl"),
                                          named("asking"),
                                          named("bgrewriteaof"),
                                          named("bgsave"),
                                          named("cluster"),
                                          named("debug"),
                                          named("failover"),
                                          named("ft.config", first_level_of(Old::strict_queries)),
                                          named("ft.cursor", first_level_of(Old::search)),
                                          named("lastsave"),
                                          named("latency"),
                                          named("memory"),
                                          named("module"),
                                          named("monitor"),
                                          named("replicaof"),
                                          named("save"),
                                          named("sentinel"),
                                          named("shutdown"),
                                          named("slaveof"),
                                          named("slowlog"),
                                          named("ssubscribe"),
                                          named("sunsubscribe"),
                                          named("wait"),
                                          named("waitaof"),
                                          named("eventual", later),
                                          named("waiteventual", later),
                                          named("hotkeys", first_level_of(Old::slot_loads))};
  return all;
}

std::span<const CommandDefinition> administration_in_log() {
  constexpr auto admin = [](std::string_view name) {
    return CommandDefinition{.name = name, .arity = -1, .flags = flag_admin};
  };
  static const CommandDefinition of_config[] = {admin("config|set")};
  static const CommandDefinition of_acl[] = {admin("acl|setuser"), admin("acl|deluser"),
                                             admin("acl|load")};
  static const CommandDefinition of_coterie[] = {
      admin("coterie|backup"),    admin("coterie|setquota"),  admin("coterie|delquota"),
      admin("coterie|setlimits"), admin("coterie|dellimits"), admin("coterie|drain"),
      admin("coterie|undrain"),   admin("coterie|import"),    admin("coterie|resettime")};
  static const CommandDefinition all[] = {
      {.number = 1105, .name = "config", .family = Family::server, .subcommands = of_config},
      {.number = 1127, .name = "acl", .family = Family::server, .subcommands = of_acl},
      {.number = 1201, .name = "coterie", .family = Family::coterie, .subcommands = of_coterie},
  };
  return all;
}

}  // namespace coterie::state
