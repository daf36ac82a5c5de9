// What a group's reply to an internal request means. Outcomes travel as replies, because sessions
// store them and frames carry them in that form (docs/formats/shards.md). They are decoded here as
// they arrive, and the router and the mover decide by the types.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "coterie/base/reply.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

enum class Failure : uint8_t {
  none,
  withdrawn,    // not executed: its wait was ended, or the group was removed
  unreachable,  // not executed: the group did not answer in time
  unknown,      // it may have been executed
  disks_full,
  rejected,  // the request itself is at fault
  other,
};

inline Failure failure_of(const Reply& reply) {
  if (!is_error(reply)) return Failure::none;
  const std::string_view error = reply.view().substr(1);
  if (error.starts_with("UNBLOCKED")) return Failure::withdrawn;
  if (error.starts_with("CLUSTERDOWN")) return Failure::unreachable;
  if (error.starts_with("UNKNOWN")) return Failure::unknown;
  if (error.starts_with("DISKFULL")) return Failure::disks_full;
  return error.starts_with("ERR") ? Failure::rejected : Failure::other;
}

// `Answer` is what the request expects: one of the answers in operations.h, or uint64_t.
template <class Answer>
struct GroupReply {
  explicit GroupReply(Reply reply) : bytes(std::move(reply)), failure(failure_of(bytes)) {
    if constexpr (!std::is_same_v<Answer, uint64_t>) {
      answer = state::decode_answer<Answer>(bytes);
    } else if (bytes.view().starts_with(':')) {
      std::from_chars(bytes.data() + 1, bytes.data() + bytes.size(), answer.emplace());
    }
  }
  bool is_ok() const { return bytes == reply_ok(); }

  Reply bytes;  // to pass on to a client or an operator
  Failure failure;
  std::optional<Answer> answer;  // none: a failure, or an ordinary reply
};

using RoutedReply = GroupReply<state::RoutedOutcome>;

}  // namespace coterie::shard
