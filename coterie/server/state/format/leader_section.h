// A section that the leader writes itself, as opposed to one from a session (batch.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/codec.h"
#include "coterie/base/payload.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

// Appends such a section with one command.
inline void encode_leader_section(PayloadBuilder& body, uint16_t command,
                                  std::span<const std::string_view> args) {
  PayloadBuilder encoded;
  encode_command(encoded, command, 0, args);
  encode_section_header(body, {.session = SessionId(0), .count = 1}, encoded.size());
  body.append(encoded.view());
}

inline void encode_leader_section(PayloadBuilder& body, uint16_t command, uint64_t argument) {
  const std::string text = std::to_string(argument);
  const std::string_view view = text;
  encode_leader_section(body, command, {&view, 1});
}

// The command with that number in the leader's sections at the start of `body`. The rest may be malformed.
inline std::optional<CommandView> find_leader_command(std::string_view body, uint16_t wanted) {
  while (body.size() >= section_header_bytes && load_le<uint64_t>(body.data()) == 0) {
    const auto block = SectionView::check(body);
    if (!block) break;
    const auto command = CommandView::check(block->bytes().substr(section_header_bytes));
    if (command && command->command() == wanted) return *command;
    body.remove_prefix(block->size_bytes());
  }
  return std::nullopt;
}

}  // namespace coterie::state
