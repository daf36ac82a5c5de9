// See key_set.h.
#include "coterie/server/token/key_set.h"

#include <algorithm>
#include <bit>

#include <cjose/jwk.h>
#include <cjose/jws.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/server/token/base64.h"
#include "coterie/server/token/json.h"

namespace coterie::token {

namespace {

struct Algorithm {
  std::string_view name, key_type;
};
constexpr Algorithm algorithms[] = {
    {"RS256", "RSA"}, {"RS384", "RSA"},   {"RS512", "RSA"},   {"PS256", "RSA"},   {"PS384", "RSA"},
    {"PS512", "RSA"}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"},
};

// Empty: the algorithm is not accepted.
std::string_view key_type_for(std::string_view name) {
  for (const Algorithm& algorithm : algorithms) {
    if (algorithm.name == name) return algorithm.key_type;
  }
  return {};
}

struct Curve {
  std::string_view name;
  cjose_jwk_ec_curve id;
  size_t bytes;  // of a coordinate
};
constexpr Curve curves[] = {{"P-256", CJOSE_JWK_EC_P_256, 32},
                            {"P-384", CJOSE_JWK_EC_P_384, 48},
                            {"P-521", CJOSE_JWK_EC_P_521, 66}};

// A positive number, big-endian and without leading zeros. Some issuers pad their base64url.
Result<std::string> number_member(const json_t* jwk, const char* name) {
  std::string bytes = from_base64(string_member(jwk, name).value_or("")).value_or("");
  bytes.erase(0, bytes.find_first_not_of('\0'));
  if (bytes.empty())
    return fail(Fault::invalid, fmt::format("its \"{}\" is missing or not base64url", name));
  return bytes;
}

uint8_t* bytes_of(std::string& number) { return reinterpret_cast<uint8_t*>(number.data()); }

Result<Key> with_jwk(Key key, cjose_jwk_t* jwk) {
  ERR_clear_error();  // TLS would take what is left in OpenSSL's queue for an error of its own
  if (jwk == nullptr) return fail(Fault::invalid, "its numbers are not a valid public key");
  key.jwk = std::shared_ptr<cjose_jwk_t>(jwk, cjose_jwk_release);
  return key;
}

Result<Key> read_rsa_key(const json_t* jwk, Key key) {
  COTERIE_TRY(modulus, number_member(jwk, "n"));
  COTERIE_TRY(exponent, number_member(jwk, "e"));
  const size_t bits =
      modulus.size() * 8 - static_cast<size_t>(std::countl_zero(static_cast<uint8_t>(modulus[0])));
  if (bits < rsa_bits_min || bits > rsa_bits_max) {
    return fail(Fault::invalid,
                fmt::format("it is an RSA key of {} bits, and {} to {} are accepted", bits,
                            rsa_bits_min, rsa_bits_max));
  }
  // With the exponent 1 anybody can sign, and a long one makes every check slow.
  if (exponent == "\1" || (exponent.back() & 1) == 0 || exponent.size() > 4)
    return fail(Fault::invalid, "its RSA exponent is not an odd number from 3 to 2^32");
  key.type = "RSA";
  key.material = fmt::format("RSA {} {}{}", exponent.size(), exponent, modulus);
  key.signature_bytes = modulus.size();
  cjose_jwk_rsa_keyspec numbers{};
  numbers.n = bytes_of(modulus);
  numbers.nlen = modulus.size();
  numbers.e = bytes_of(exponent);
  numbers.elen = exponent.size();
  return with_jwk(std::move(key), cjose_jwk_create_RSA_spec(&numbers, nullptr));
}

Result<Key> read_elliptic_key(const json_t* jwk, Key key) {
  key.type = string_member(jwk, "crv").value_or("");
  const Curve* curve = std::find_if(std::begin(curves), std::end(curves),
                                    [&](const Curve& one) { return one.name == key.type; });
  if (curve == std::end(curves)) {
    return fail(Fault::invalid,
                fmt::format("its curve '{}' is not P-256, P-384 or P-521", readable(key.type, 32)));
  }
  COTERIE_TRY(x, number_member(jwk, "x"));
  COTERIE_TRY(y, number_member(jwk, "y"));
  if (std::max(x.size(), y.size()) > curve->bytes)
    return fail(Fault::invalid, "its coordinates are too long for its curve");
  key.material = fmt::format("{} {} {}{}", key.type, x.size(), x, y);
  key.signature_bytes = 2 * curve->bytes;
  cjose_jwk_ec_keyspec numbers{};
  numbers.crv = curve->id;
  numbers.x = bytes_of(x);
  numbers.xlen = x.size();
  numbers.y = bytes_of(y);
  numbers.ylen = y.size();
  return with_jwk(std::move(key), cjose_jwk_create_EC_spec(&numbers, nullptr));
}

Result<Key> read_key(const json_t* jwk) {
  const std::string_view type = string_member(jwk, "kty").value_or("");
  if (type != "RSA" && type != "EC") {
    return fail(Fault::invalid,
                fmt::format("its type (kty) '{}' is not RSA or EC", readable(type, 32)));
  }
  if (json_object_get(jwk, "d") != nullptr)
    return fail(Fault::invalid, "it is a private key, and only public keys belong in this file");
  if (const json_t* use = json_object_get(jwk, "use"); use != nullptr && as_string(use) != "sig")
    return fail(Fault::invalid, "its \"use\" is not \"sig\"");
  if (const json_t* operations = json_object_get(jwk, "key_ops");
      operations != nullptr && !is_or_contains(operations, "verify"))
    return fail(Fault::invalid, "its \"key_ops\" do not include \"verify\"");
  Key named;
  named.id = string_member(jwk, "kid").value_or("");
  named.algorithm = string_member(jwk, "alg").value_or("");
  COTERIE_TRY(key, type == "RSA" ? read_rsa_key(jwk, named) : read_elliptic_key(jwk, named));
  if (json_object_get(jwk, "alg") != nullptr && !key.fits(key.algorithm)) {
    return fail(Fault::invalid,
                fmt::format("its algorithm (alg) '{}' is not a signature algorithm for {} keys",
                            readable(key.algorithm, 32), key.type));
  }
  return key;
}

}  // namespace

bool is_accepted_algorithm(std::string_view algorithm) { return !key_type_for(algorithm).empty(); }

bool Key::fits(std::string_view token_algorithm) const {
  return key_type_for(token_algorithm) == type &&
         (algorithm.empty() || algorithm == token_algorithm);
}

bool Key::has_signed(std::string_view token) const {
  // cjose would cut a signature of any length in two halves.
  const size_t signature_characters = token.size() - token.rfind('.') - 1;
  if (signature_characters * 3 / 4 != signature_bytes) return false;
  cjose_jws_t* jws = cjose_jws_import(token.data(), token.size(), nullptr);
  const bool valid =
      jws != nullptr && cjose_jws_verify(jws, static_cast<const cjose_jwk_t*>(jwk.get()), nullptr);
  cjose_jws_release(jws);
  ERR_clear_error();
  return valid;
}

Result<KeySet> KeySet::parse(std::string_view bytes) {
  constexpr std::string_view expected = R"(expected a JSON Web Key Set: {"keys": [...]})";
  COTERIE_TRY(written, decode_text(bytes));
  if (written.starts_with("-----BEGIN"))
    return fail(Fault::invalid, fmt::format("it is a PEM file; {}", expected));
  const Result<Json> json = parse_object(written);
  if (!json) return fail(Fault::invalid, fmt::format("{}; {}", json.error().message, expected));
  const json_t* list = json_object_get(json->get(), "keys");
  if (!json_is_array(list))
    return fail(Fault::invalid, fmt::format("it has no list of keys; {}", expected));
  const size_t count = json_array_size(list);
  if (count > keys_max)
    return fail(Fault::invalid, fmt::format("it has {} keys; the limit is {}", count, keys_max));
  KeySet set;
  for (size_t i = 0; i < count; ++i) {
    const json_t* jwk = json_array_get(list, i);
    if (Result<Key> key = read_key(jwk)) {
      set.keys.push_back(*std::move(key));
    } else {
      const auto id = string_member(jwk, "kid");
      set.warnings.push_back(fmt::format("key {}{} is skipped: {}", i + 1,
                                         id ? " ('" + readable(*id, 64) + "')" : "",
                                         key.error().message));
    }
  }
  if (set.keys.empty() && count > 0)
    return fail(Fault::invalid, "it has no usable key: " + set.warnings.front());
  return set;
}

bool KeySet::contains(std::string_view material) const {
  return std::any_of(keys.begin(), keys.end(),
                     [&](const Key& key) { return key.material == material; });
}

}  // namespace coterie::token
