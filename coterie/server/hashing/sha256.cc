// See sha256.h.
#include "coterie/server/hashing/sha256.h"

#include <openssl/sha.h>

#include "coterie/base/assert.h"

namespace coterie::hashing {

std::string sha256(std::string_view bytes) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const unsigned char* done =
      SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest);
  COTERIE_ASSERT(done != nullptr);
  constexpr std::string_view digits = "0123456789abcdef";
  std::string hex;
  hex.reserve(2 * sizeof digest);
  for (const unsigned char byte : digest) hex += {digits[byte >> 4], digits[byte & 15]};
  return hex;
}

}  // namespace coterie::hashing
