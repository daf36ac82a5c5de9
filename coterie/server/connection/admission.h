// Admission: the one place that decides whether a client's request may be carried out. Every request
// passes admit() before it has any effect: also one that is queued after MULTI, and with it the
// command that it holds within ONCE and FENCE. Only what the user may do is checked again when the
// command is executed (server/state/access.h).
//
// The checks come in the order of Redis, so that a request with two faults gets the same error. The
// commands that a script calls are checked by the state machine (server/state/scripting/script_host.cc),
// because every replica runs the script.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/client.h"

namespace coterie::state {
struct LongScript;
}  // namespace coterie::state

namespace coterie::server {

class Services;

enum class Disposition : uint8_t {
  execute,
  queue,    // in the client's transaction
  refused,  // it has been answered with an error, or the connection is being closed
  held,     // to be tried again; the client knows what it waits for
};

struct Admission {
  Disposition disposition;
  // With `execute` and `queue`: the command, or the subcommand, that the request names.
  const state::CommandDefinition* command = nullptr;
};

// If the request calls a command by a new name, `words` then has the command's own, and lies in `renamed`.
// REQUIRES: `words` is not empty
Admission admit(Services& services, Client& client, Words& words,
                std::vector<std::string_view>& renamed);

// Makes a large request that is still incomplete wait for its turn at the rate limits (tenants.h), so
// that it does not wait later with all its bytes in memory.
void admit_incomplete(Services& services, Client& client);

// The function that this request asks about, so that the node answers in place of the state; or nullptr.
const state::LongScript* shown_function(Services& services, Client& client,
                                        const state::CommandDefinition& command);

// Answers a request with `error`. If the client is in a transaction, its EXEC will fail.
void refuse_request(Client& client, std::string_view error);

}  // namespace coterie::server
