// Ed25519 signatures (RFC 8032), by OpenSSL.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"

namespace coterie::algorithm_runner {

// What one node holds. All keys are raw, of 32 bytes.
struct SigningKeys {
  static constexpr size_t signature_bytes = 64;

  std::string private_key;
  std::vector<std::string> public_keys;  // of node 1, 2 ...

  // New keys for node 1, 2 ...
  static Result<std::vector<SigningKeys>> generate(size_t nodes);

  // If the private key is unusable, the result is a signature that nobody accepts.
  std::string sign(std::string_view bytes) const;
  // False for an unknown signer too.
  bool verify(NodeId signer, std::string_view bytes, std::string_view signature) const;
};

}  // namespace coterie::algorithm_runner
