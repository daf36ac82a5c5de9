// See issuing.h.
#include "coterie/operate/certs/issuing.h"

#include <algorithm>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"

namespace coterie::certs {

namespace {

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

constexpr int serial_bits = 127;  // random, and positive in 16 bytes

std::unexpected<Error> openssl_failure(std::string_view what) {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return fail(Fault::invalid,
              fmt::format("cannot {}: {}", what, reason == nullptr ? "OpenSSL failed" : reason));
}

// Empty: it is no IP address.
std::string canonical_address(const std::string& text) {
  for (const int family : {AF_INET, AF_INET6}) {
    in6_addr bytes{};
    char written[INET6_ADDRSTRLEN];
    if (inet_pton(family, text.c_str(), &bytes) == 1)
      return inet_ntop(family, &bytes, written, sizeof written);
  }
  return {};
}

bool set_common_name(X509* certificate, std::string_view name) {
  const Owned<X509_NAME> subject(X509_NAME_new(), X509_NAME_free);
  return subject &&
         X509_NAME_add_entry_by_NID(subject.get(), NID_commonName, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.data()),
                                    static_cast<int>(name.size()), -1, 0) == 1 &&
         X509_set_subject_name(certificate, subject.get()) == 1;
}

// `value` is in OpenSSL's notation, so it must not contain a user's text.
bool add_extension(X509* certificate, X509* issuer, int id, const char* value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const Owned<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, id, value),
                                        X509_EXTENSION_free);
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool add_alternative_names(X509* certificate, const Subject& subject) {
  if (subject.hosts.empty() && subject.uris.empty()) return true;
  const Owned<GENERAL_NAMES> names(GENERAL_NAMES_new(), GENERAL_NAMES_free);
  const auto add = [&](int type, const std::string& text) {
    GENERAL_NAME* name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, type, text.c_str(), 0);
    if (name != nullptr && sk_GENERAL_NAME_push(names.get(), name) > 0) return true;
    GENERAL_NAME_free(name);
    return false;
  };
  bool added = names != nullptr;
  for (const std::string& uri : subject.uris) added = added && add(GEN_URI, uri);
  for (const std::string& host : subject.hosts)
    added = added && add(canonical_address(host).empty() ? GEN_DNS : GEN_IPADD, host);
  return added && X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, 0) == 1;
}

bool add_extensions(X509* certificate, X509* issuer, const Subject& subject) {
  const auto add = [&](int id, const char* value) {
    return add_extension(certificate, issuer, id, value);
  };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (subject.role == Role::authority) {
    return add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  const char* usage = subject.role == Role::server   ? "serverAuth"
                      : subject.role == Role::client ? "clientAuth"
                                                     : "serverAuth,clientAuth";
  return add(NID_authority_key_identifier, "keyid,issuer") &&
         add(NID_basic_constraints, "critical,CA:FALSE") &&
         add(NID_key_usage, "critical,digitalSignature") && add(NID_ext_key_usage, usage) &&
         add_alternative_names(certificate, subject);
}

// Gives it a serial number, its dates and its signature.
Result<tls::Certificate> sign(X509* certificate, const Key& key, Validity validity) {
  const auto set_date = [](ASN1_TIME* field, WallTime time) {
    return ASN1_TIME_set(field, time.ms / 1'000) != nullptr;
  };
  const Owned<BIGNUM> serial(BN_new(), BN_free);
  // Without a digest, OpenSSL takes the one that suits the key: SHA-256 for P-256.
  if (!serial || BN_rand(serial.get(), serial_bits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) != 1 ||
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) == nullptr ||
      !set_date(X509_getm_notBefore(certificate), validity.from) ||
      !set_date(X509_getm_notAfter(certificate), validity.until) ||
      X509_sign(certificate, key.get(), nullptr) <= 0)
    return openssl_failure("sign a certificate");
  // A copy, because OpenSSL caches what it has derived from the unfinished certificate.
  const Owned<X509> finished(X509_dup(certificate), X509_free);
  if (!finished) return openssl_failure("encode a certificate");
  return tls::Certificate::of(finished.get());
}

// Without an `authority`, the certificate signs itself.
Result<tls::Certificate> make_certificate(const Authority* authority, const Subject& subject,
                                          const Key& key, Validity validity) {
  const Owned<X509> made(X509_new(), X509_free);
  X509* issuer = authority == nullptr ? made.get() : authority->certificate.x509.get();
  if (!made || X509_set_version(made.get(), X509_VERSION_3) != 1 ||
      !set_common_name(made.get(), subject.name) ||
      X509_set_issuer_name(made.get(), X509_get_subject_name(issuer)) != 1 ||
      X509_set_pubkey(made.get(), key.get()) != 1 || !add_extensions(made.get(), issuer, subject))
    return openssl_failure(fmt::format("make a certificate for '{}'", readable(subject.name)));
  return sign(made.get(), authority == nullptr ? key : authority->key, validity);
}

template <class Write>
Result<std::string> written_as_pem(Write write) {
  const Owned<BIO> memory(BIO_new(BIO_s_mem()), BIO_free_all);
  if (!memory || !write(memory.get())) return openssl_failure("write PEM");
  char* bytes = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(memory.get(), &bytes));
  return std::string(bytes, size);
}

}  // namespace

std::string_view role_name(Role role) {
  constexpr std::string_view names[] = {"authority", "server", "peer", "client"};
  return names[static_cast<size_t>(role)];
}

Subject subject_of(const tls::Certificate& certificate) {
  X509* x509 = certificate.x509.get();
  const uint32_t usage = X509_get_extended_key_usage(x509);
  Subject subject{Role::client, certificate.common_name, certificate.dns_names, certificate.uris};
  if ((X509_get_extension_flags(x509) & EXFLAG_CA) != 0) {
    subject.role = Role::authority;
  } else if ((usage & XKU_SSL_SERVER) != 0) {
    subject.role = (usage & XKU_SSL_CLIENT) != 0 ? Role::peer : Role::server;
  }
  subject.hosts.insert(subject.hosts.end(), certificate.ip_addresses.begin(),
                       certificate.ip_addresses.end());
  return subject;
}

Result<std::string> canonical_host(std::string_view given) {
  const auto refuse = [&](std::string_view why) {
    return fail(Fault::invalid,
                fmt::format("a certificate cannot name '{}': {}", readable(given), why));
  };
  std::string_view host = without_blanks(given);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const bool has_colon = host.find(':') != std::string_view::npos;
  if (has_colon) host = host.substr(0, host.find('%'));  // the zone of an IPv6 address
  if (host.ends_with('.')) host.remove_suffix(1);
  if (const std::string why = why_no_host(host.substr(host.starts_with("*.") ? 2 : 0));
      !why.empty())
    return refuse(why);
  if (is_wildcard_host(host)) return refuse("give the name or address that others connect to");
  if (std::string address = canonical_address(std::string(host)); !address.empty()) return address;
  if (has_colon) return refuse("give the host without a port");
  if (std::ranges::any_of(host, [](char c) { return static_cast<signed char>(c) < 0 || c == '%'; }))
    return refuse("write the name in ASCII, with xn-- for other letters");
  if (host.starts_with('.') || host.ends_with('.') || host.find("..") != std::string_view::npos)
    return refuse("a part of the name is empty");
  return in_lower_case(host);
}

Result<Key> make_key() {
  EVP_PKEY* key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
  if (key == nullptr) return openssl_failure("make a key");
  return Key(key, EVP_PKEY_free);
}

Result<tls::Certificate> make_authority(std::string_view name, const Key& key, Validity validity) {
  unsigned char* point = nullptr;
  const size_t size = EVP_PKEY_get1_encoded_public_key(key.get(), &point);
  if (size < 4) return openssl_failure("read a public key");
  const std::string whole =
      fmt::format("{} {:02x}", name, fmt::join(point + size - 4, point + size, ""));
  OPENSSL_free(point);
  return make_certificate(nullptr, {Role::authority, whole}, key, validity);
}

Result<tls::Certificate> extend(const Authority& authority, Validity validity) {
  if (!is_signed_by(authority.certificate, authority.certificate)) {
    return fail(Fault::invalid,
                fmt::format("only its issuer ({}) can renew the authority {}",
                            authority.certificate.issuer, authority.certificate.subject));
  }
  const Owned<X509> copy(X509_dup(authority.certificate.x509.get()), X509_free);
  if (!copy) return openssl_failure("copy a certificate");
  return sign(copy.get(), authority.key, validity);
}

Result<tls::Certificate> issue(const Authority& authority, const Subject& subject, const Key& key,
                               Validity validity) {
  return make_certificate(&authority, subject, key, validity);
}

bool belongs_to(const Key& key, const tls::Certificate& certificate) {
  const bool belongs = X509_check_private_key(certificate.x509.get(), key.get()) == 1;
  ERR_clear_error();
  return belongs;
}

bool is_signed_by(const tls::Certificate& certificate, const tls::Certificate& authority) {
  const bool verified =
      X509_verify(certificate.x509.get(), X509_get0_pubkey(authority.x509.get())) == 1;
  ERR_clear_error();
  return verified;
}

Result<std::string> pem_of(const Key& key) {
  return written_as_pem([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1;
  });
}

Result<std::string> pem_of(const std::vector<tls::Certificate>& certificates) {
  return written_as_pem([&](BIO* out) {
    return std::ranges::all_of(certificates, [&](const tls::Certificate& one) {
      return PEM_write_bio_X509(out, one.x509.get()) == 1;
    });
  });
}

}  // namespace coterie::certs
