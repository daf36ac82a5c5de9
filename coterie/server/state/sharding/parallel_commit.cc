// See parallel_commit.h.
#include "coterie/server/state/sharding/parallel_commit.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"

namespace coterie::state {

namespace {

template <class Message>
std::optional<Message> parallel_commit_message(const Payload& bytes) {
  Result<Message> message = from_wire<Message>(bytes);
  return message ? std::optional(*std::move(message)) : std::nullopt;
}

}  // namespace

CommitDecision decision_of(const TransactionId& id, std::span<const Terms> votes) {
  Terms all;
  for (const Terms& one : votes) {
    all.time_ms = std::max(all.time_ms, one.time_ms);
    all.revision = std::max(all.revision, one.revision);
    all.clock = std::max(all.clock, one.clock);
    all.before_ms = std::min(all.before_ms, one.before_ms);
  }
  return {id, all.time_ms < all.before_ms, all};
}

Part part_of(const PreparedPart& prepared, const CommitDecision& decision) {
  const Terms& terms = decision.terms;
  Part part{
      .group = {}, .time_ms = terms.time_ms, .revision = terms.revision, .clock = terms.clock};
  if (auto kept = decode_parts(prepared.steps); kept && !kept->empty())
    part.steps = std::move(kept->front().steps);
  if (!prepared.indivisible) return part;
  for (Step& step : part.steps) {
    if (auto* command = std::get_if<CommandStep>(&step)) command->time_ms = terms.time_ms;
  }
  return part;
}

Payload encode(const ParallelCommitOperation& operation) { return to_wire(operation); }

std::optional<ParallelCommitOperation> parallel_commit_operation_of(const CommandView& request) {
  if (request.command() != number::parallel_commit || request.argc() == 0) return std::nullopt;
  auto operation =
      parallel_commit_message<ParallelCommitOperation>(Payload::copy_of(request.arg(0)));
  const Prepare* prepare = operation ? std::get_if<Prepare>(&*operation) : nullptr;
  if (prepare != nullptr && (request.argc() != 2 || prepare->timestamp == 0)) return std::nullopt;
  return operation;
}

Reply encode_vote(const Vote& vote) {
  PayloadBuilder out(128);
  out.push('@');
  wire::encode(out, vote);
  return out.take();
}

std::optional<Vote> decode_vote(const Reply& reply) {
  if (!is_shard_answer(reply)) return std::nullopt;
  return parallel_commit_message<Vote>(reply.slice(1, reply.size() - 1));
}

Payload encode_prepared_part(const PreparedPart& prepared) { return to_wire(prepared); }

PreparedPart decode_prepared_part(const Payload& bytes) {
  return parallel_commit_message<PreparedPart>(bytes).value_or(PreparedPart());
}

}  // namespace coterie::state
