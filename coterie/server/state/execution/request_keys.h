// The keys and channels that a request names, and what it needs of them: what access control checks.
//
// For most commands the key specifications say it. They only approximate the grammar of some: a group
// may be named STREAMS, and STORE may be repeated. Here those commands are parsed as their handlers
// parse them, so that the keys that are checked are the keys that are used. This decides when entries
// are applied, so a change needs a new feature level.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// `count` arguments, from `first` on, at intervals of `step`.
struct ArgumentRun {
  size_t first = 0, count = 0, step = 1;
  acl::Access needed = acl::Access::none;
};

struct RequestKeys {
  // SORT with BY or GET reads keys whose names follow from the data.
  enum class Lookups : uint8_t { none, by, get };

  std::array<ArgumentRun, 3> keys = {};  // those that are not needed are empty
  Lookups lookups = Lookups::none;       // the first such option
};

// `args` are without the command's name. A request whose keys cannot be found, as with a wrong
// numkeys, has none: its handler refuses it. Of ONCE and FENCE these are their own keys, without those
// of the command inside: FENCE writes the key that is named like its resource.
// REQUIRES: the number of arguments fits the arity
RequestKeys keys_of_request(const CommandDefinition& command,
                            std::span<const std::string_view> args);

// For CommandDefinition::parse_keys.
namespace key_grammar {
RequestKeys set(std::span<const std::string_view> args);
RequestKeys bitfield(std::span<const std::string_view> args);
RequestKeys sort(std::span<const std::string_view> args);
RequestKeys sort_ro(std::span<const std::string_view> args);
RequestKeys georadius(std::span<const std::string_view> args);
RequestKeys georadiusbymember(std::span<const std::string_view> args);
RequestKeys xread(std::span<const std::string_view> args);
RequestKeys migrate(std::span<const std::string_view> args);
RequestKeys fence(std::span<const std::string_view> args);
}  // namespace key_grammar

struct RequestChannels {
  size_t count = 0;  // they are the first arguments
  bool are_patterns = false;
};

// Those that it publishes or subscribes to. Unsubscribing needs no permission.
RequestChannels channels_of_request(const CommandDefinition& command,
                                    std::span<const std::string_view> args);

}  // namespace coterie::state
