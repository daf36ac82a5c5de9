// A frame that concerns a data group begins with an envelope, which names that group
// (docs/formats/shards.md).
#pragma once

#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"

namespace coterie::node {

// The frames of the control group begin with 1 or 2 (wire.h), and compressed ones with 3. A node heartbeat concerns all
// groups, so its envelope is only that byte.
enum class EnvelopeKind : char { of_replica = 4, of_message = 5, of_node_heartbeat = 8 };

struct Envelope {
  EnvelopeKind kind = EnvelopeKind::of_message;
  GroupId group = {};
  ClusterId identity = {};  // GroupRecord::identity as the sender has it; zero: it has none
};

inline bool has_envelope(const Payload& frame) {
  const auto kind = static_cast<EnvelopeKind>(frame.empty() ? '\0' : frame.data()[0]);
  return kind == EnvelopeKind::of_replica || kind == EnvelopeKind::of_message ||
         kind == EnvelopeKind::of_node_heartbeat;
}
Payload encode_envelope(const Envelope& envelope);
// Takes the envelope off the frame. None: it is malformed.
std::optional<Envelope> open_envelope(Payload& frame);

}  // namespace coterie::node
