// The state's own check of who may do what. A connection has checked a request against the users that
// its node knew. This check is against the users at the request's place in the log, or at its read
// index, so a revocation holds however far behind a node is. It depends on replicated state only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/state/acl/denial.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

class State;
struct Account;
struct StateData;

inline constexpr std::string_view deleted_user_error = "NOPERM this user has been deleted";

// REQUIRES: `permission` denies the request
DeniedRequest denied_request(const Permission& permission, const Account& account,
                             const CommandDefinition& command, DeniedRequest::Context context);

// Each of these returns true if it has answered with an error, and has told the observer. The node's
// own commands pass. REQUIRES: state.users != nullptr
//
// For a request as a whole: its login must not be void. Of a transaction that is all.
bool refuse_request(const StateData& state, Caller caller, const CommandDefinition& command,
                    uint8_t db, std::span<const std::string_view> args, ReplyBuilder& reply);
// For a command of a transaction, or one that has waited.
bool refuse_command(const StateData& state, uint32_t user, const CommandDefinition& command,
                    uint8_t db, std::span<const std::string_view> args,
                    DeniedRequest::Context context, ReplyBuilder& reply);

// The same for a read that does not go through the log. REQUIRES: state.users() != nullptr
std::optional<Reply> refuse_read(const State& state, Caller caller,
                                 const CommandDefinition& command, uint8_t db,
                                 std::span<const std::string_view> args);

// For a request that the user's rules allow: what the feeds and indexes that it names demand besides.
Permission check_named_objects(const StateData& state, uint32_t user,
                               const CommandDefinition& command, uint8_t db,
                               std::span<const std::string_view> args);

}  // namespace coterie::state
