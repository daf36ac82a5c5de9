// A group's response to an internal request, with the answer that it encodes (docs/formats/shards.md).
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "coterie/base/reply.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

inline bool is_timeout(Failure failure) {
  return failure == Failure::unreachable || failure == Failure::unknown;
}

// `Answer` is what the request expects: one of the answers in operations.h, a Vote, a PartAnswer,
// or uint64_t.
template <class Answer>
struct GroupReply {
  explicit GroupReply(Response reply) : bytes(std::move(reply)), failure(bytes.failure()) {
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

  Response bytes;  // to pass on to a client or an operator
  Failure failure;
  std::optional<Answer> answer;  // none: a failure, or an ordinary reply
};

using RoutedReply = GroupReply<state::RoutedOutcome>;

}  // namespace coterie::shard
