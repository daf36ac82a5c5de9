// A block that the leader writes itself, as opposed to one from a session (batch.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/codec.h"
#include "coterie/base/payload.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

// Appends such a block with one command, whose only argument is a number.
inline void encode_leader_block(PayloadBuilder& body, uint16_t command, uint64_t argument) {
  const std::string text = std::to_string(argument);
  const std::string_view view = text;
  PayloadBuilder encoded;
  encode_command(encoded, command, 0, {&view, 1});
  encode_block_header(body, {.session = SessionId(0), .count = 1}, encoded.size());
  body.append(encoded.view());
}

// Looks only at the session of the first block: the rest of `body` may be malformed.
inline bool begins_with_leader_block(std::string_view body) {
  return body.size() >= block_header_bytes && load_le<uint64_t>(body.data()) == 0;
}

}  // namespace coterie::state
