// A group refers to the entries that it has not read yet, and to those that are pending in it. The
// options KEEPREF, DELREF and ACKED say what a command that removes entries does about that.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/server/state/commands/stream_handlers.h"

namespace coterie::state::streams {

enum class References : uint8_t {
  keep,     // KEEPREF: the entry goes, and stays pending
  remove,   // DELREF: the entry goes, and is no longer pending in any group
  respect,  // ACKED: the entry goes only if no group refers to it
};

// False: the next argument is none of the three, or one was given before.
bool take_references(Arguments& in, std::optional<References>& references);

// Each of these notes its work, which grows with the number of groups.
bool is_referred_to(const Execution& execution, const Stream& stream, StreamId id);
void remove_references(const Execution& execution, Stream& stream, StreamId id);
// How many entries were removed.
uint64_t trim_stream(const Execution& execution, Stream& stream, const StreamTrim& trim,
                     References references);

}  // namespace coterie::state::streams
