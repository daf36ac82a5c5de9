// Commands that connections and nodes answer (server/connection), as far as the versions up to feature
// level 2 knew them: what the state machine has answered when ONCE or FENCE held one stands in
// logs, and must come out the same. So this list stays as it is, whatever else connections learn.
// Those that scripts may call have the categories of the real ones, for the rules of users.
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> commands_elsewhere() {
  static constexpr CommandDefinition elsewhere_definitions[] = {
      {.number = 800, .name = "subscribe", .arity = -2, .traits = trait_names_channels},
      {.number = 801, .name = "unsubscribe", .arity = -1},
      {.number = 803, .name = "psubscribe", .arity = -2, .traits = trait_names_patterns},
      {.number = 804, .name = "punsubscribe", .arity = -1},
      {.number = 805, .name = "pubsub", .arity = -2},
      {.number = 900, .name = "multi", .arity = 1},
      {.number = 901, .name = "exec", .arity = 1},
      {.number = 902, .name = "discard", .arity = 1},
      {.number = 903, .name = "watch", .arity = -2},
      {.number = 904, .name = "unwatch", .arity = 1},
      {.number = 1000,
       .name = "ping",
       .arity = -1,
       .flags = flag_fast | flag_of_script_host,
       .group = "connection"},
      {.number = 1001,
       .name = "echo",
       .arity = 2,
       .flags = flag_fast | flag_of_script_host,
       .group = "connection"},
      {.number = 1002, .name = "quit", .arity = -1},
      {.number = 1003, .name = "reset", .arity = 1},
      {.number = 1004, .name = "auth", .arity = -2},
      {.number = 1005, .name = "hello", .arity = -1},
      {.number = 1006,
       .name = "select",
       .arity = 2,
       .flags = flag_fast | flag_of_script_host,
       .group = "connection"},
      {.number = 1007, .name = "client", .arity = -2},
      {.number = 1008, .name = "readonly", .arity = 1},
      {.number = 1009, .name = "readwrite", .arity = 1},
      {.number = 1103,
       .name = "info",
       .arity = -1,
       .flags = flag_of_script_host,
       .group = "server",
       .categories = acl_dangerous},
      {.number = 1104, .name = "role", .arity = 1},
      {.number = 1105, .name = "config", .arity = -2},
      {.number = 1106, .name = "command", .arity = -1},
      {.number = 1201, .name = "coterie", .arity = -2},
  };
  return elsewhere_definitions;
}

}  // namespace coterie::state
