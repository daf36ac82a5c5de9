// Backs PBFT's modelled signatures (pbft/signed.h) with real ones. A node signs its own messages as
// they leave. A Signed<> in another node's name comes into being only here, once its signature has
// been verified, and it is passed on byte for byte. So each vote inside a certificate carries its
// voter's signature. See docs/formats/algorithm.md.
#pragma once

#include "coterie/base/payload.h"
#include "coterie/course/algorithm_runner/adapters/signing_keys.h"
#include "coterie/course/algorithms/pbft/message.h"

namespace coterie::algorithm_runner {

struct PbftCodec {
  SigningKeys keys;

  Payload encode(const pbft::Message& message) const;
  // Fault::corrupt: the message is malformed, or any signature in it is wrong.
  Result<pbft::Message> decode(const Payload& bytes) const;
};

}  // namespace coterie::algorithm_runner
