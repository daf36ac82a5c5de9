// See staging.h.
#include "coterie/server/state/sharding/staging.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"

namespace coterie::state {

namespace {

template <class Message>
std::optional<Message> staging_message(const Payload& bytes) {
  Result<Message> message = from_wire<Message>(bytes);
  return message ? std::optional(*std::move(message)) : std::nullopt;
}

}  // namespace

Verdict verdict_of(const TransactionId& id, std::span<const Terms> votes) {
  Terms all;
  for (const Terms& one : votes) {
    all.time_ms = std::max(all.time_ms, one.time_ms);
    all.revision = std::max(all.revision, one.revision);
    all.clock = std::max(all.clock, one.clock);
    all.before_ms = std::min(all.before_ms, one.before_ms);
  }
  return {id, all.time_ms < all.before_ms, all};
}

Part part_of(const StagedPart& staged, const Verdict& verdict) {
  const Terms& terms = verdict.terms;
  Part part{
      .group = {}, .time_ms = terms.time_ms, .revision = terms.revision, .clock = terms.clock};
  if (auto kept = decode_parts(staged.steps); kept && !kept->empty())
    part.steps = std::move(kept->front().steps);
  if (!staged.indivisible) return part;
  for (Step& step : part.steps) {
    if (auto* command = std::get_if<CommandStep>(&step)) command->time_ms = terms.time_ms;
  }
  return part;
}

Payload encode(const StagingOperation& operation) { return to_wire(operation); }

std::optional<StagingOperation> staging_operation_of(const CommandView& request) {
  if (request.command() != number::staging || request.argc() == 0) return std::nullopt;
  auto operation = staging_message<StagingOperation>(Payload::copy_of(request.arg(0)));
  const Stage* stage = operation ? std::get_if<Stage>(&*operation) : nullptr;
  if (stage != nullptr && (request.argc() != 2 || stage->rank == 0)) return std::nullopt;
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
  return staging_message<Vote>(reply.slice(1, reply.size() - 1));
}

Payload encode_staged_part(const StagedPart& staged) { return to_wire(staged); }

StagedPart decode_staged_part(const Payload& bytes) {
  return staging_message<StagedPart>(bytes).value_or(StagedPart());
}

}  // namespace coterie::state
