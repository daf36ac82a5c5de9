// See operations.h. The codec is instantiated only here, because it is slow to compile.
#include "coterie/server/state/sharding/operations.h"

#include "coterie/base/codec.h"

namespace coterie::state {

Payload encode(const RoutedHeader& header) { return to_wire(header); }
Payload encode(const Operation& operation) { return to_wire(operation); }
Payload encode(const Speculate& speculate) { return to_wire(speculate); }
Payload encode(const ShardMap& map) { return to_wire(map); }

template <class Request>
std::optional<Request> decode_request(const Payload& bytes) {
  Result<Request> request = from_wire<Request>(bytes);
  return request ? std::optional(*std::move(request)) : std::nullopt;
}
template std::optional<RoutedHeader> decode_request(const Payload&);
template std::optional<Operation> decode_request(const Payload&);
template std::optional<Speculate> decode_request(const Payload&);
template std::optional<ShardMap> decode_request(const Payload&);

std::optional<Operation> operation_of(const CommandView& request) {
  if (request.command() != number::shard_operation || request.argc() != 1) return std::nullopt;
  return decode_request<Operation>(Payload::copy_of(request.arg(0)));
}

template <class Answer>
Reply encode_answer(const Answer& answer) {
  PayloadBuilder out(128);
  out.push('@');
  wire::encode(out, answer);
  return out.take();
}
template Reply encode_answer(const RoutedOutcome&);
template Reply encode_answer(const Locked&);
template Reply encode_answer(const BudgetOffer&);
template Reply encode_answer(const Decision&);
template Reply encode_answer(const Sealed&);
template Reply encode_answer(const Speculated&);
template Reply encode_answer(const Crossed&);

template <class Answer>
std::optional<Answer> decode_answer(const Reply& reply) {
  if (!is_shard_answer(reply)) return std::nullopt;
  return decode_request<Answer>(reply.slice(1, reply.size() - 1));
}
template std::optional<RoutedOutcome> decode_answer(const Reply&);
template std::optional<Locked> decode_answer(const Reply&);
template std::optional<BudgetOffer> decode_answer(const Reply&);
template std::optional<Sealed> decode_answer(const Reply&);
template std::optional<Decision> decode_answer(const Reply&);
template std::optional<Crossed> decode_answer(const Reply&);
template std::optional<Speculated> decode_answer(const Reply&);

Payload encode_parts(const std::vector<Part>& parts) { return to_wire(parts); }

std::optional<std::vector<Part>> decode_parts(const Payload& bytes) {
  return decode_request<std::vector<Part>>(bytes);
}

}  // namespace coterie::state
