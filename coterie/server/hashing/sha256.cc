// See sha256.h.
#include "coterie/server/hashing/sha256.h"

#include <openssl/sha.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/escaping.h"

namespace coterie::hashing {

std::string sha256(std::string_view bytes) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const unsigned char* done =
      SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest);
  COTERIE_ASSERT(done != nullptr);
  return in_hex({reinterpret_cast<const char*>(digest), sizeof digest});
}

}  // namespace coterie::hashing
