// SHA-1 (FIPS 180-4), by which clients name scripts.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <nettle/base16.h>
#include <nettle/sha1.h>
#include <nettle/version.h>

namespace coterie::script {

class Sha1 {
 public:
  static constexpr size_t digits = size_t{2} * SHA1_DIGEST_SIZE;

  explicit Sha1(std::string_view bytes) {
    sha1_ctx context;
    uint8_t digest[SHA1_DIGEST_SIZE];
    sha1_init(&context);
    sha1_update(&context, bytes.size(), reinterpret_cast<const uint8_t*>(bytes.data()));
#if NETTLE_VERSION_MAJOR >= 4
    sha1_digest(&context, digest);
#else
    sha1_digest(&context, sizeof digest, digest);
#endif
    base16_encode_update(text_.data(), sizeof digest, digest);
  }
  std::string_view text() const { return {text_.data(), digits}; }  // hexadecimal, lower case

 private:
  std::array<char, digits> text_;
};

// The same, but faster for a text that was hashed lately: applications send few with EVAL, very often.
Sha1 sha1_of_source(std::string_view source);

}  // namespace coterie::script
