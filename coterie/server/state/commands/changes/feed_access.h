// Who may use a feed (docs/data/feeds.md). Its stream holds the values of other keys, so the right to the
// stream's own key is not enough. Apart from may_read_prefixes(), all of this allows everything below
// feature level 10.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/server/state/execution/permission.h"

namespace coterie::state {

struct Feed;
struct StateData;

// Whether the user may use every key that has one of the prefixes.
bool may_use_prefixes(const StateData& state, uint32_t user, std::span<const std::string> prefixes,
                      acl::Access needed);
bool may_read_prefixes(const StateData& state, uint32_t user, const Feed& feed);
// Whether the user may read both the feed's stream and all that it covers.
bool may_read_feed(const StateData& state, uint32_t user, const Feed& feed);
// Whether the user may drop it, trim it or change its limits, as far as that depends on its owner.
bool may_manage_feed(const StateData& state, uint32_t user, const Feed& feed);

// The owner of a feed that this user creates.
std::optional<uint32_t> owner_of_new_feed(const StateData& state, uint32_t user);
// Whether the owner may have one more feed. One owner gets a quarter of them, and each further one
// a quarter of what is left.
bool has_share_for_feed(const StateData& state, uint32_t owner);

// For a request that the user's rules allow: denies it if it names a feed that is closed to the user,
// also within ONCE and FENCE. `args` are without the command's name.
Permission check_feed_permission(const CommandTable& commands, const StateData& state,
                                 uint32_t user, const CommandDefinition& command, uint8_t db,
                                 std::span<const std::string_view> args);

}  // namespace coterie::state
