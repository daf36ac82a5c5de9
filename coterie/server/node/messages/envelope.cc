// See envelope.h.
#include "coterie/server/node/messages/envelope.h"

#include "coterie/base/codec.h"

namespace coterie::node {

namespace {
constexpr size_t envelope_bytes = 25;
}  // namespace

Payload encode_envelope(const Envelope& envelope) {
  PayloadBuilder out(envelope_bytes);
  out.push(static_cast<char>(envelope.kind));
  if (envelope.kind == EnvelopeKind::of_node_heartbeat) return out.take();
  wire::encode(out, envelope.group);
  wire::encode(out, envelope.identity);
  return out.take();
}

std::optional<Envelope> open_envelope(Payload& frame) {
  if (frame.view().starts_with(static_cast<char>(EnvelopeKind::of_node_heartbeat))) {
    frame = frame.slice(1, frame.size() - 1);
    return Envelope{EnvelopeKind::of_node_heartbeat};
  }
  if (frame.size() < envelope_bytes || !has_envelope(frame)) return std::nullopt;
  Envelope envelope{.kind = static_cast<EnvelopeKind>(frame.data()[0]),
                    .group = GroupId(load_le<uint64_t>(frame.data() + 1))};
  envelope.identity.high = load_le<uint64_t>(frame.data() + 9);
  envelope.identity.low = load_le<uint64_t>(frame.data() + 17);
  frame = frame.slice(envelope_bytes, frame.size() - envelope_bytes);
  return envelope;
}

}  // namespace coterie::node
