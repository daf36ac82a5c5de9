// See peer_secret.h.
#include "coterie/server/net/peers/peer_secret.h"

#include <algorithm>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "coterie/base/assert.h"

namespace coterie::world {

namespace {

// An empty node must find the key from the password alone, so the salt is fixed.
constexpr std::string_view peer_key_salt = "coterie peer link";
constexpr int peer_key_rounds = 20'000;

using Octets = std::array<unsigned char, proof_bytes>;

std::string random_challenge() {
  Octets bytes{};
  const int drawn = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
  COTERIE_ASSERT(drawn == 1);
  return {bytes.begin(), bytes.end()};
}

std::string proof_by(const PeerKey& key, const std::string& message) {
  const std::vector<unsigned char> bytes(message.begin(), message.end());
  Octets proof{};
  const unsigned char* made = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                   bytes.data(), bytes.size(), proof.data(), nullptr);
  COTERIE_ASSERT(made != nullptr);
  return {proof.begin(), proof.end()};
}

bool is_proof_by(const PeerKey& key, const std::string& message, std::string_view proof) {
  return proof.size() == proof_bytes &&
         CRYPTO_memcmp(proof_by(key, message).data(), proof.data(), proof_bytes) == 0;
}

}  // namespace

PeerKey key_of_password(std::string_view password) {
  const std::vector<unsigned char> salt(peer_key_salt.begin(), peer_key_salt.end());
  Octets bytes{};
  const int derived = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                                        salt.data(), static_cast<int>(salt.size()), peer_key_rounds,
                                        EVP_sha256(), static_cast<int>(bytes.size()), bytes.data());
  COTERIE_ASSERT(derived == 1);
  PeerKey key{};
  std::ranges::transform(bytes, key.begin(),
                         [](unsigned char one) { return static_cast<char>(one); });
  return key;
}

std::string SecretExchange::challenge(std::string_view preamble) {
  std::string own = random_challenge();
  transcript_ = std::string(preamble) + own;
  return own;
}

PeerSecret::Proof SecretExchange::check_response(const PeerSecret& secret,
                                                 std::string_view response) {
  transcript_ += response.substr(0, proof_bytes);
  for (size_t place = 1; place <= peer_keys_max; ++place) {
    for (const PeerKey& key : secret.keys) {
      if (!is_proof_by(key, transcript_, response.substr(place * proof_bytes, proof_bytes)))
        continue;
      common_key_ = key;
      return place == 1 && key == secret.keys.front() ? PeerSecret::Proof::newest_key
                                                      : PeerSecret::Proof::earlier_key;
    }
  }
  return PeerSecret::Proof::none;
}

// Its message is longer than that of a response, so neither can be replayed as the other.
std::string SecretExchange::confirmation(std::string_view answer) const {
  return common_key_ ? proof_by(*common_key_, transcript_ + std::string(answer))
                     : std::string(proof_bytes, '\0');
}

std::string SecretExchange::respond(const PeerSecret& secret, std::string_view preamble,
                                    std::string_view challenge) {
  std::string response = random_challenge();
  transcript_ = std::string(preamble) + std::string(challenge) + response;
  for (const PeerKey& key : secret.keys) response += proof_by(key, transcript_);
  response.resize(response_bytes);
  return response;
}

bool SecretExchange::check_confirmation(const PeerSecret& secret, std::string_view answer,
                                        std::string_view confirmation) const {
  return std::ranges::any_of(secret.keys, [&](const PeerKey& key) {
    return is_proof_by(key, transcript_ + std::string(answer), confirmation);
  });
}

}  // namespace coterie::world
