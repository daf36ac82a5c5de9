// A SYMBOLIC MODEL of cryptography, for studying protocols. It protects no real data.
//
// Nothing is computed: a ciphertext holds its plaintext and its key in private members, and the
// compiler keeps a simulated adversary from looking. The public functions are all that anybody can
// do, and nobody guesses a secret (Dolev & Yao, "On the Security of Public Key Protocols", 1983).
// Beyond that model a ciphertext shows its length and its bits can be flipped, as with a stream
// cipher or AES in counter mode. Weak ciphers, reused nonces and side channels are not modelled.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace coterie::secure {

class PublicKey {
 public:
  bool operator==(const PublicKey&) const = default;

 private:
  friend class PrivateKey;
  uint64_t secret_ = 0;
};

class SharedKey {
 public:
  bool operator==(const SharedKey&) const = default;

 private:
  friend class PrivateKey;
  std::pair<uint64_t, uint64_t> secrets_;
  uint32_t purpose_ = 0;
};

class PrivateKey {
 public:
  explicit PrivateKey(uint64_t secret) { public_.secret_ = secret; }

  PublicKey public_key() const { return public_; }
  // Diffie-Hellman: the owners of both keys get the same, another one for each purpose.
  SharedKey agree(PublicKey other, uint32_t purpose) const {
    SharedKey key;
    key.secrets_ = std::minmax(public_.secret_, other.secret_);
    key.purpose_ = purpose;
    return key;
  }

 private:
  PublicKey public_;
};

// A value with a signature. Anybody can read and copy it; nobody can change it.
template <class T>
class Signed {
 public:
  Signed(T value, const PrivateKey& signer)
      : value_(std::move(value)), signer_(signer.public_key()) {}

  const T& value() const { return value_; }
  bool signed_by(PublicKey key) const { return key == signer_; }

 private:
  T value_;
  PublicKey signer_;
};

// A message authentication code: only who has the key can make or check it.
template <class T>
class Mac {
 public:
  Mac(T value, SharedKey key) : value_(std::move(value)), key_(key) {}

  bool matches(const T& value, SharedKey key) const { return key == key_ && value == value_; }

 private:
  T value_;
  SharedKey key_;
};

// Bytes on a link: in the clear, or encrypted under a key.
class Text {
 public:
  Text(std::string bytes, std::optional<SharedKey> key) : bytes_(std::move(bytes)), key_(key) {}

  size_t size() const { return bytes_.size(); }
  // Nothing unless `key` is the one that it was made with; none for what is in the clear.
  std::optional<std::string> read(std::optional<SharedKey> key) const {
    if (key != key_) return std::nullopt;
    return bytes_;
  }
  // Flips the bits that are set in `mask`. It takes no key.
  void flip(std::string_view mask) {
    for (size_t i = 0; i < std::min(size(), mask.size()); ++i) bytes_[i] ^= mask[i];
  }
  bool operator==(const Text&) const = default;

 private:
  std::string bytes_;
  std::optional<SharedKey> key_;
};

}  // namespace coterie::secure
