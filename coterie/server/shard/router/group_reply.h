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
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/staging.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

using state::Failure;
using state::failure_of;

inline bool is_timeout(Failure failure) {
  return failure == Failure::unreachable || failure == Failure::unknown;
}

// `Answer` is what the request expects: one of the answers in operations.h, a Vote, a PartAnswer,
// or uint64_t.
template <class Answer>
struct GroupReply {
  explicit GroupReply(Reply reply) : bytes(std::move(reply)), failure(failure_of(bytes)) {
    if constexpr (std::is_same_v<Answer, state::Vote>) {
      answer = state::decode_vote(bytes);
    } else if constexpr (std::is_same_v<Answer, state::PartAnswer>) {
      answer = state::decode_part_answer(bytes);
    } else if constexpr (!std::is_same_v<Answer, uint64_t>) {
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
