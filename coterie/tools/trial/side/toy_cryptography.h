// Encryption for side runs, which are linked without OpenSSL. It keeps no secret from anybody who tries. But it
// hides the plaintext, and refuses a wrong key, nonce or context as a real cipher does.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/log/keyring.h"

namespace coterie::trial {

class ToyCryptography final : public store::Cryptography {
 public:
  // Master keys have letters as names. The first one is the current key.
  static std::shared_ptr<const store::Keyring> keyring(std::string_view letters, uint64_t seed) {
    struct Owner {
      ToyCryptography cryptography;
      std::optional<store::Keyring> keys;
    };
    const auto owner = std::make_shared<Owner>();
    owner->cryptography.random_ = Random(seed);
    std::vector<store::KeyBytes> keys;
    for (const char letter : letters) keys.emplace_back().fill(letter);
    return {owner, &owner->keys.emplace(owner->cryptography, keys.at(0), keys)};
  }

  std::unique_ptr<store::Cipher> cipher(const store::KeyBytes& key) override {
    return std::make_unique<ToyCipher>(key_id(key));
  }
  store::KeyId key_id(const store::KeyBytes& key) override {
    return hash_of({key.data(), key.size()}) | 1;
  }
  void fill_random(std::span<char> bytes) override {
    for (char& byte : bytes) byte = static_cast<char>(random_.next());
  }

 private:
  struct ToyCipher final : store::Cipher {
    explicit ToyCipher(uint64_t id) : key(id) {}

    void encrypt(const store::Nonce& nonce, std::string_view associated, std::span<char> bytes,
                 char* tag) override {
      std::fill_n(tag, store::tag_bytes, '\0');
      store_le(tag, hash_of({bytes.data(), bytes.size()}, mask(nonce, associated, bytes)));
    }
    bool decrypt(const store::Nonce& nonce, std::string_view associated, std::span<char> bytes,
                 const char* tag) override {
      const uint64_t sum = hash_of({bytes.data(), bytes.size()}, pad(nonce, associated));
      mask(nonce, associated, bytes);
      return sum == load_le<uint64_t>(tag);
    }
    uint64_t pad(const store::Nonce& nonce, std::string_view associated) const {
      return hash_of(associated, hash_of({nonce.data(), nonce.size()}, key));
    }
    // Returns the pad.
    uint64_t mask(const store::Nonce& nonce, std::string_view associated,
                  std::span<char> bytes) const {
      const uint64_t used = pad(nonce, associated);
      char* const end = bytes.data() + bytes.size();
      for (char* at = bytes.data(); at != end; ++at) *at = static_cast<char>(*at ^ (used | 0x80));
      return used;
    }

    uint64_t key;
  };

  Random random_{0};
};

}  // namespace coterie::trial
