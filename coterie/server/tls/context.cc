// See context.h.
#include "coterie/server/tls/context.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "coterie/base/text/readable.h"

namespace coterie::tls {

namespace {

constexpr int security_level = 2;  // 112 bits: RSA from 2048 bits, and no SHA-1
constexpr int chain_depth_max = 8;
constexpr long chain_bytes_max = 64 << 10;
constexpr const char* usual_ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr const char* usual_ciphersuites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
// No finite-field groups: with ffdhe8192, anybody could make one handshake compute for very long.
constexpr const char* curves = "X25519:P-256:P-384:P-521";
constexpr const char* curves_since_openssl_3_5 = "X25519MLKEM768:X25519:P-256:P-384:P-521";

std::unexpected<Error> refused_by_openssl(std::string_view what) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return fail(Fault::invalid, fmt::format("{}: {}", what, reason == nullptr ? "refused" : reason));
}

int version_number(Version version) {
  return version == Version::tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION;
}

Result<void> apply_policy(SSL_CTX* context, const Policy& policy) {
  SSL_CTX_set_min_proto_version(context, version_number(policy.oldest));
  SSL_CTX_set_max_proto_version(context, version_number(policy.newest));
  if (SSL_CTX_get_security_level(context) < security_level)
    SSL_CTX_set_security_level(context, security_level);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);  // an idle connection holds none
  SSL_CTX_set_verify_depth(context, chain_depth_max);
  SSL_CTX_set_max_cert_list(context, chain_bytes_max);
  if (SSL_CTX_set1_groups_list(context, curves_since_openssl_3_5) != 1 &&
      SSL_CTX_set1_groups_list(context, curves) != 1)
    return refused_by_openssl("the elliptic curves for TLS");
  ERR_clear_error();
  const char* ciphers = policy.ciphers.empty() ? usual_ciphers : policy.ciphers.c_str();
  if (SSL_CTX_set_cipher_list(context, ciphers) != 1)
    return refused_by_openssl(fmt::format("the TLS 1.2 ciphers '{}'", readable(ciphers)));
  const char* suites =
      policy.ciphersuites.empty() ? usual_ciphersuites : policy.ciphersuites.c_str();
  if (SSL_CTX_set_ciphersuites(context, suites) != 1)
    return refused_by_openssl(fmt::format("the TLS 1.3 cipher suites '{}'", readable(suites)));
  return {};
}

Result<void> apply_credentials(SSL_CTX* context, const Credentials& credentials) {
  for (const Certificate& certificate : credentials.chain) {
    X509* x509 = certificate.x509.get();
    const bool taken = &certificate == &credentials.chain.front()
                           ? SSL_CTX_use_certificate(context, x509) == 1 &&
                                 SSL_CTX_use_PrivateKey(context, credentials.key.get()) == 1
                           : SSL_CTX_add1_chain_cert(context, x509) == 1;
    if (taken) continue;
    return refused_by_openssl(
        fmt::format("the certificate ({}) cannot be used (RSA keys need 2048 bits, and signatures "
                    "SHA-256 or better)",
                    certificate.subject));
  }
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  // An intermediate authority can be trusted without its root, and so without the root's others.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& authority : credentials.authorities) {
    if (X509_STORE_add_cert(store, authority.x509.get()) != 1)
      return refused_by_openssl(fmt::format("the authority ({})", authority.subject));
  }
  return {};
}

Result<std::shared_ptr<SSL_CTX>> new_context(const SSL_METHOD* method,
                                             const Credentials& credentials, const Policy& policy) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(method), SSL_CTX_free);
  if (context == nullptr) return refused_by_openssl("OpenSSL cannot be set up");
  COTERIE_CHECK(apply_policy(context.get(), policy));
  COTERIE_CHECK(apply_credentials(context.get(), credentials));
  return context;
}

}  // namespace

Result<Context> Context::for_server(const Credentials& credentials, const Policy& policy) {
  if (credentials.chain.empty())
    return fail(Fault::invalid, "a TLS server needs a certificate and its key");
  const Certificate& own = credentials.chain.front();
  if (X509_check_purpose(own.x509.get(), X509_PURPOSE_SSL_SERVER, 0) != 1) {
    return fail(Fault::invalid,
                fmt::format("the certificate ({}) is not for servers: its key usage must allow "
                            "digitalSignature, and its extended key usage serverAuth",
                            own.subject));
  }
  COTERIE_TRY(context, new_context(TLS_server_method(), credentials, policy));
  return Context(std::move(context));
}

Result<Context> Context::for_client(const Credentials& credentials, const Policy& policy,
                                    WithoutAuthorities without) {
  COTERIE_TRY(context, new_context(TLS_client_method(), credentials, policy));
  if (credentials.authorities.empty() && without == WithoutAuthorities::trust_the_system &&
      SSL_CTX_set_default_verify_paths(context.get()) != 1)
    return refused_by_openssl("the system's authorities");
  return Context(std::move(context));
}

}  // namespace coterie::tls
