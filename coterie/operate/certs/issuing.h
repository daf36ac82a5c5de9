// Makes keys (EC P-256) and X.509 certificates, with the extensions that RFC 5280 demands and that
// strict verifiers check. No files are touched here.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/tls/credentials.h"

namespace coterie::certs {

using Key = std::shared_ptr<evp_pkey_st>;

// What a certificate may be used for. A server's cannot log in as a user, nor a client's serve.
enum class Role { authority, server, peer, client };
std::string_view role_name(Role role);

struct Subject {
  Role role = Role::client;
  std::string name;                  // the common name; of a client, the user
  std::vector<std::string> hosts{};  // as canonical_host() returns them
  std::vector<std::string> uris{};

  bool operator==(const Subject&) const = default;
};
Subject subject_of(const tls::Certificate& certificate);

// A DNS name in lower case, which may begin with "*.", or an IP address as inet_ntop() writes it.
// Fault::invalid: a certificate cannot hold it.
Result<std::string> canonical_host(std::string_view host);

struct Validity {
  WallTime from;
  WallTime until;
};

struct Authority {
  tls::Certificate certificate;
  Key key;
};

// Here and below, Fault::invalid gives OpenSSL's reason.
Result<Key> make_key();
// The name gets a suffix from the key, so that an authority and its successor differ.
Result<tls::Certificate> make_authority(std::string_view name, const Key& key, Validity validity);
// The same name and key with other dates: what one of the two has signed, the other verifies.
Result<tls::Certificate> extend(const Authority& authority, Validity validity);
Result<tls::Certificate> issue(const Authority& authority, const Subject& subject, const Key& key,
                               Validity validity);

bool belongs_to(const Key& key, const tls::Certificate& certificate);
bool is_signed_by(const tls::Certificate& certificate, const tls::Certificate& authority);

Result<std::string> pem_of(const Key& key);
Result<std::string> pem_of(const std::vector<tls::Certificate>& certificates);

}  // namespace coterie::certs
