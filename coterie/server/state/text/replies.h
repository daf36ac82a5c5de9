// Questions about canonical replies (base/reply.h), for code that executes commands on behalf of others.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::state {

// Begins the error for a request that would pass too much data from one group to another.
inline constexpr std::string_view too_large_across_groups =
    "ERR not executed: the keys are in different groups";

inline bool has_failed(std::string_view reply) { return reply.starts_with('-'); }

inline bool is_out_of_memory_error(std::string_view reply) { return reply.starts_with("-OOM "); }

// "ERR syntax error". REQUIRES: has_failed(reply)
inline std::string_view error_text(std::string_view reply) {
  return reply.substr(1, reply.size() - 3);
}

// The elements of an array, one after the other. None: it is another reply, such as that of a
// transaction that was not executed.
inline std::optional<std::string_view> array_elements(std::string_view reply) {
  if (!reply.starts_with('*') || reply.starts_with("*-1")) return std::nullopt;
  return reply.substr(reply.find('\n') + 1);
}

// One reply of which a connection gets the part for its protocol (resp/reply_conversion.h). Neither
// part may be an error.
inline void reply_by_protocol(ReplyBuilder& reply, const ReplyBuilder& resp2,
                              const ReplyBuilder& resp3) {
  reply.raw("?" + std::to_string(resp2.size() + resp3.size()) + " " + std::to_string(resp2.size()) +
            "\r\n");
  reply.append(resp2);
  reply.append(resp3);
  reply.raw("\r\n");
}

}  // namespace coterie::state
