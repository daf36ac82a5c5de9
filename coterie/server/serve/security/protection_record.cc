// See protection_record.h.
#include "coterie/server/serve/security/protection_record.h"

#include <cstring>
#include <filesystem>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/os/files.h"
#include "coterie/server/log/keyring.h"
#include "coterie/server/net/sockets/tls_acceptor.h"
#include "coterie/server/node/group/roster_file.h"

namespace coterie::server {

namespace {

constexpr std::string_view safeguards_magic = "COTSAFE1";
constexpr size_t safeguards_body_at = 12;  // behind the magic and the CRC
constexpr size_t safeguards_file_bytes_max = 4'096;

constexpr const char* safeguards_attribute = "user.coterie.safeguards";

struct StoredProtection {
  uint32_t safeguards = 0;
  bool demands_secret = false;
  std::string wrapped_key;  // empty: the peer keys are not encrypted
  std::string peer_keys;
};

std::string path_of_record(const ServeOptions& options) {
  return fmt::format("{}/{}", options.data, safeguards_file);
}

uint32_t safeguards_where(const ServeOptions& options, bool wanted) {
  uint32_t set = 0;
  for (const auto& [safeguard, has] : protection_of(options))
    set |= has == wanted ? bit_of(safeguard) : 0;
  return set;
}

uint32_t safeguards_of_attribute(const ServeOptions& options) {
  char bytes[512];
  const ssize_t size = ::getxattr(options.data.c_str(), safeguards_attribute, bytes, sizeof bytes);
  return size < 0 ? 0 : parse_safeguards({bytes, static_cast<size_t>(size)}).value_or(0);
}

// A stand-in without peers follows its configuration, as Redis does.
bool is_lone_stand_in(const ServeOptions& options) {
  std::error_code error;
  return options.node_parameters.stand_in != StandIn::no && !options.join &&
         options.cluster.size() <= 1 &&
         !std::filesystem::exists(std::filesystem::path(options.data) / node::roster_file, error);
}

Result<void> check_none_is_lost(const ServeOptions& options, uint32_t had) {
  const uint32_t lacked = had & safeguards_lacked_by(options);
  if (lacked == 0 || is_lone_stand_in(options)) return {};
  const bool lacks_peers =
      (lacked & bit_of(Safeguard::peer_tls)) != 0 && options.cluster.empty() && !options.join;
  return fail(Fault::invalid,
              lack_text(lacks_peers ? "this node has neither --cluster nor --peer-listen, and"
                                    : "this node",
                        lacked, "it had at its last start"));
}

// Keys whose master key is gone are forgotten: the password gives the newest one again.
std::optional<ProtectionRecord> decode_protection(std::string_view file,
                                                  const store::Keyring* keys) {
  if (file.size() <= safeguards_body_at || !file.starts_with(safeguards_magic)) return {};
  const std::string_view body = file.substr(safeguards_body_at);
  const auto stored = from_wire<StoredProtection>(Payload::copy_of(body));
  if (crc32c(body) != load_le<uint32_t>(file.data() + safeguards_magic.size()) || !stored)
    return {};
  ProtectionRecord record{stored->safeguards, stored->demands_secret};
  std::string plain = stored->peer_keys;
  if (!stored->wrapped_key.empty()) {
    if (stored->wrapped_key.size() != store::wrapped_key_bytes || plain.size() < store::seal_bytes)
      return {};
    const auto key = store::Keyring::unwrap(keys, stored->wrapped_key, safeguards_file);
    plain.resize(plain.size() - store::seal_bytes);
    if (!key || !key->open(0, {}, stored->peer_keys, plain.data())) return record;
    record.master_key = key->master();
  }
  for (size_t at = 0; at + sizeof(world::PeerKey) <= plain.size(); at += sizeof(world::PeerKey))
    plain.copy(record.peer_keys.emplace_back().data(), sizeof(world::PeerKey), at);
  return record;
}

}  // namespace

Protection protection_of(const ServeOptions& options) {
  using enum Safeguard;
  const world::TlsPort* tls = options.tls_port.get();
  const bool requires_tls =
      tls != nullptr && !tls->accepts_plaintext && !options.listen.plaintext_port;
  Protection own{{login, !options.password.empty()},
                 {client_tls, requires_tls},
                 {client_certificates,
                  requires_tls && tls->client_certificates == tls::ClientCertificates::required},
                 {peer_tls, options.peer_credentials != nullptr && !options.peer_tls_optional},
                 {encryption, options.keys != nullptr && options.keys->current() != 0},
                 {audit_log, !options.audit_log.empty()},
                 {client_allow_list, !options.node_parameters.allowed_clients.empty()},
                 {peer_allow_list, !options.allowed_peers.empty()}};
  if (options.http.host.empty()) return own;
  own[http_login] = options.http_auth || own[login];
  own[http_allow_list] = !options.allowed_http.empty();
  return own;
}

uint32_t safeguards_of(const ServeOptions& options) { return safeguards_where(options, true); }

uint32_t safeguards_lacked_by(const ServeOptions& options) {
  // The key `none` says that the encryption is to end.
  const uint32_t by_key = options.keys != nullptr ? bit_of(Safeguard::encryption) : 0;
  return safeguards_where(options, false) & ~(options.dropped_safeguards | by_key);
}

Result<ProtectionRecord> check_protection(const ServeOptions& options) {
  using enum Safeguard;
  constexpr uint32_t not_by_flags = bit_of(login) | bit_of(http_login) | bit_of(client_allow_list);
  COTERIE_CHECK(check_none_is_lost(options, safeguards_of_attribute(options) & ~not_by_flags));
  const std::string path = path_of_record(options);
  const os::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() && (errno == ENOENT || errno == ENOTDIR)) return ProtectionRecord();
  std::string bytes(safeguards_file_bytes_max, '\0');
  const ssize_t count = file.is_open() ? ::read(file.fd(), bytes.data(), bytes.size()) : -1;
  const std::string problem = count < 0 ? std::strerror(errno) : "it is damaged";
  bytes.resize(count < 0 ? 0 : static_cast<size_t>(count));
  const std::optional<ProtectionRecord> record = decode_protection(bytes, options.keys.get());
  if (!record) {
    return fail(Fault::invalid,
                fmt::format("{} cannot be read: {}. It lists the node's safeguards. If the flags "
                            "have them all, you may delete it",
                            path, problem));
  }
  COTERIE_CHECK(check_none_is_lost(options, record->safeguards));
  return *record;
}

Result<void> check_login_of_attribute(const ServeOptions& options, bool has_login) {
  const uint32_t had = safeguards_of_attribute(options);
  if (!has_login) COTERIE_CHECK(check_none_is_lost(options, had & bit_of(Safeguard::login)));
  if (had != 0) ::removexattr(options.data.c_str(), safeguards_attribute);
  return {};
}

Result<void> save_protection(const ServeOptions& options, const ProtectionRecord& record) {
  StoredProtection stored{record.safeguards, record.demands_secret, {}, {}};
  for (const world::PeerKey& key : record.peer_keys)
    stored.peer_keys.append(key.data(), key.size());
  if (record.master_key != 0) {
    const store::DataKey key = options.keys->make_key(safeguards_file);
    stored.wrapped_key = key.wrapped;
    stored.peer_keys.insert(0, store::seal_bytes, '\0');
    key.seal(key.draw_salt(), 0, {}, stored.peer_keys);
  }
  const Payload body = to_wire(stored);
  PayloadBuilder file;
  file.append(safeguards_magic);
  wire::put_integer(file, crc32c(body.view()));
  file.append(body.view());
  const std::string path = path_of_record(options);
  const os::FileAccess access{
      .user = ::geteuid(), .group = ::getegid(), .mode = 0600, .owner_is_optional = true};
  const int error = os::replace_durably(path, file.view(), access).error;
  if (error == 0) return {};
  return fail(Fault::io, fmt::format("{} cannot be written now: {}", path, std::strerror(error)));
}

}  // namespace coterie::server
