// See message.h.
#include "coterie/course/algorithms/pbft/message.h"

#include <iterator>

#include "coterie/base/digest.h"

namespace coterie::pbft {

uint64_t digest_of(const RequestOrNull& request) {
  if (!request) return 0;
  Digest digest;
  digest.add(request->sender().value);
  digest.add((*request)->timestamp);
  digest.add((*request)->operation);
  return digest.value();
}

uint64_t digest_of(const State& state) {
  Digest digest;
  digest.add(state.service);
  for (const auto& [client, reply] : state.replies) {
    digest.add(client.value);
    digest.add(reply.timestamp);
    digest.add(reply.result);
  }
  return digest.value();
}

PrePrepare assign(uint64_t view, uint64_t sequence, const RequestOrNull& request) {
  return {{view, sequence, digest_of(request)}, request};
}

const char* kind_name(const Message& message) {
  static constexpr const char* names[] = {"request", "pre-prepare", "prepare",       "commit",
                                          "reply",   "checkpoint",  "view change",   "new view",
                                          "status",  "certificate", "state transfer"};
  static_assert(std::size(names) == std::variant_size_v<Message>);
  return names[message.index()];
}

}  // namespace coterie::pbft
