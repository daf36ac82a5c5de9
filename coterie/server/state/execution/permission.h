// Whether a user may make a request, decided as in Redis 7: one of its selectors must allow the
// command, all keys and all channels. Whether the user is on plays no part. ONCE and FENCE need
// permission, and so does the command that they hold.
//
// A connection asks with its table, the state machine with its own. Nothing is allocated.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::state {

namespace acl {
enum class CommandShape : uint8_t;  // acl/rules.h
}

// If all selectors deny a request, the latest of their reasons in this order is given.
enum class Denial : uint8_t {
  none,
  command,
  key,
  channel,
  // SORT with BY or GET must be allowed to read every key. Redis finds that out only when it executes
  // the command: MULTI queues it, ACL DRYRUN answers OK, and ACL LOG does not record it.
  sort_by,
  sort_get,
  too_costly,  // matching would take more than acl::Pattern::steps_max
  // Only the state knows these, and asks for them when the rules allow a request (feed_access.h).
  feed_prefixes,
  feed_owner,
  index_prefixes,
};

struct Permission {
  bool allowed() const { return denial == Denial::none; }

  Denial denial = Denial::none;
  // The key or channel that is denied, or else the command's full name. It points into the arguments
  // or the definition.
  std::string_view object = {};
  uint64_t steps = 0;  // what matching has cost, at most; a step takes a few nanoseconds
};

// `args` are without the command's name. A request that is refused anyway, for its number of arguments
// or because ONCE or FENCE cannot hold it at `feature_level`, has no keys that could be denied.
// REQUIRES: `command` is in `commands`, and is not internal
Permission check_permission(const acl::User& user, const CommandTable& commands,
                            const CommandDefinition& command,
                            std::span<const std::string_view> args,
                            uint16_t feature_level = UINT16_MAX);

// The following texts are those of Redis 7.0. REQUIRES: the request is denied
// The reply to the request: "NOPERM this user has no permissions to ...".
std::string permission_error(const Permission& permission);
// The error of redis.call: "ERR The user executing the script can't ...".
std::string script_permission_error(const Permission& permission);
// The reason in ACL LOG: "command", "key" or "channel".
std::string_view denial_reason(const Permission& permission);

// The bulk string with which ACL DRYRUN answers. Empty: it answers OK.
std::string dry_run_text(const Permission& permission);

// For acl::Preparation. It also knows the commands of Redis that Coterie lacks.
acl::CommandShape command_shape(const CommandTable& commands, std::string_view name);

}  // namespace coterie::state
