// See signing_keys.h.
#include "coterie/course/algorithm_runner/adapters/signing_keys.h"

#include <memory>

#include <openssl/evp.h>
#include <openssl/rand.h>

namespace coterie::algorithm_runner {

namespace {

constexpr size_t key_bytes = 32;

using OwnedKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using OwnedContext = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

const unsigned char* as_input(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* as_buffer(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

OwnedKey load_private_key(std::string_view raw) {
  return {EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, as_input(raw), raw.size()),
          EVP_PKEY_free};
}

OwnedKey load_public_key(std::string_view raw) {
  return {EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, as_input(raw), raw.size()),
          EVP_PKEY_free};
}

}  // namespace

Result<std::vector<SigningKeys>> SigningKeys::generate(size_t nodes) {
  std::vector<SigningKeys> all(nodes);
  for (SigningKeys& owner : all) {
    owner.private_key.resize(key_bytes);
    const bool random = RAND_priv_bytes(as_buffer(owner.private_key), key_bytes) == 1;
    const OwnedKey key = load_private_key(owner.private_key);
    std::string public_key(key_bytes, '\0');
    size_t size = key_bytes;
    if (!random || !key ||
        EVP_PKEY_get_raw_public_key(key.get(), as_buffer(public_key), &size) != 1)
      return fail(Fault::io, "OpenSSL cannot make an Ed25519 key");
    for (SigningKeys& holder : all) holder.public_keys.push_back(public_key);
  }
  return all;
}

std::string SigningKeys::sign(std::string_view bytes) const {
  const OwnedKey key = load_private_key(private_key);
  const OwnedContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  std::string signature(signature_bytes, '\0');
  size_t size = signature_bytes;
  if (key && context &&
      EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1)
    EVP_DigestSign(context.get(), as_buffer(signature), &size, as_input(bytes), bytes.size());
  return signature;
}

bool SigningKeys::verify(NodeId signer, std::string_view bytes, std::string_view signature) const {
  if (!signer || signer.value > public_keys.size()) return false;
  const OwnedKey key = load_public_key(public_keys[signer.value - 1]);
  const OwnedContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  return key && context &&
         EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
         EVP_DigestVerify(context.get(), as_input(signature), signature.size(), as_input(bytes),
                          bytes.size()) == 1;
}

}  // namespace coterie::algorithm_runner
