// What a reply says of its request. Outcomes travel as canonical replies (base/reply.h), because
// sessions store them and frames carry them in that form. They are decoded here, and code decides by
// the types.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::state {

enum class Failure : uint8_t {
  none,
  withdrawn,    // not executed: its wait was ended, or the group was removed
  unreachable,  // not executed: the group did not answer in time
  unknown,      // it may have been executed
  disks_full,
  out_of_memory,
  rejected,  // the request itself is at fault
  other,
};

// Begins the error for a request that would pass too much data from one group to another.
inline constexpr std::string_view too_large_across_groups =
    "ERR not executed: the keys are in different groups";

inline bool has_failed(std::string_view reply) { return reply.starts_with('-'); }

inline Failure failure_of(std::string_view reply) {
  if (!has_failed(reply)) return Failure::none;
  if (reply.starts_with("-UNBLOCKED")) return Failure::withdrawn;
  if (reply.starts_with("-CLUSTERDOWN")) return Failure::unreachable;
  // A script may fail with any text, such as "UNKNOWN job".
  if (reply.starts_with("-UNKNOWN the outcome of this command is not known"))
    return Failure::unknown;
  if (reply.starts_with("-DISKFULL")) return Failure::disks_full;
  if (reply.starts_with("-OOM ")) return Failure::out_of_memory;
  return reply.starts_with("-ERR") ? Failure::rejected : Failure::other;
}
inline Failure failure_of(const Reply& reply) { return failure_of(reply.view()); }

// It was rejected because the feature level of its entry does not have the command.
inline bool needs_higher_level(const Reply& reply) {
  return reply.view().starts_with("-ERR unknown command number");
}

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
