// The command table, in the terms of the workload and its reference model, which do not know it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/tools/workload/model.h"
#include "coterie/tools/workload/script.h"

namespace coterie::trial {

// Whether a client may send it, and the state executes it.
bool is_data_command(const state::CommandDefinition& command);
// Those up to feature level 7; subcommands stand for the command that holds them. Later commands
// have clients of their own, since one more here would change the run of every recorded seed.
std::span<const workload::CommandSyntax> data_commands();
// The same without those that flush or swap databases, which would take the data of other clients.
std::span<const workload::CommandSyntax> sparing_commands();

// The command that a client's words name. nullptr: there is none.
const state::CommandDefinition* command_named(const std::vector<std::string>& words);

struct RequestParts {
  const state::CommandDefinition& command;
  uint8_t db;
  std::vector<std::string_view> args;  // within the request's bytes
};
// Of the first request (batch.h) in these bytes. REQUIRES: it is whole, and its command is known
RequestParts parts_of_request(std::string_view bytes);
// REQUIRES: these bytes are whole requests in a row
std::vector<state::CommandView> requests_within(std::string_view bytes);

// With the keys that the command's key specifications find.
workload::model::Command model_command(const state::CommandDefinition& command, uint8_t db,
                                       std::span<const std::string_view> args);
// A reply of the state as a client receives it. REQUIRES: it is one whole reply
resp::Value as_received(std::string_view reply, resp::Protocol protocol = resp::Protocol::resp2);

}  // namespace coterie::trial
