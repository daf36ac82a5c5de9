// Passwords, TLS, encryption and the like are settings of each node, and a cluster is only as well
// protected as its weakest node. This names these safeguards, and compares the nodes
// (docs/secure/security.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"

namespace coterie::server {

// The values are part of formats: see bit_of().
enum class Safeguard : uint8_t {
  login,
  client_tls,
  client_certificates,
  peer_tls,
  encryption,
  audit_log,
  http_login,
  client_allow_list,
  peer_allow_list,
  http_allow_list,
};

struct SafeguardWords {
  Safeguard safeguard;
  std::string_view key;   // in JSON, and between nodes
  std::string_view name;  // for people
  std::string_view flag;  // that gives it to a node
};

// In the order of the enumeration.
inline constexpr std::array<SafeguardWords, 10> safeguards{{
    {Safeguard::login, "login", "a password", "--requirepass-file"},
    {Safeguard::client_tls, "client_tls", "required TLS for clients", "--tls-dir"},
    {Safeguard::client_certificates, "client_certificates", "required client certificates",
     "--tls-auth-clients"},
    {Safeguard::peer_tls, "peer_tls", "required TLS between nodes", "--tls-dir"},
    {Safeguard::encryption, "encryption", "encryption at rest", "--encryption-key-file"},
    {Safeguard::audit_log, "audit_log", "an audit log", "--audit-log"},
    {Safeguard::http_login, "http_login", "a login for HTTP", "--http-auth"},
    {Safeguard::client_allow_list, "client_allow_list", "an allow-list of clients",
     "--allow-clients"},
    {Safeguard::peer_allow_list, "peer_allow_list", "an allow-list of peers", "--allow-peers"},
    {Safeguard::http_allow_list, "http_allow_list", "an allow-list for HTTP", "--allow-http"},
}};
constexpr const SafeguardWords& words_of(Safeguard safeguard) {
  return safeguards[static_cast<size_t>(safeguard)];
}

// Sets of safeguards are stored and sent as sums of these.
constexpr uint32_t bit_of(Safeguard safeguard) { return 1u << static_cast<unsigned>(safeguard); }
// The value of --drop-safeguards: keys with commas between them, or "all".
Result<uint32_t> parse_safeguards(std::string_view list);
// "`who` lacks a password, which `other`. Give it --requirepass-file, or accept that with
// --drop-safeguards login"
std::string lack_text(std::string_view who, uint32_t lacked, std::string_view other);

// Whether a node has each safeguard. One is left out if that is not known, or if the node has no use
// for it, such as a login for HTTP without an HTTP port.
using Protection = std::map<Safeguard, bool>;
using Protections = std::map<NodeId, Protection>;

// For each node that lacks safeguards which another one has: those.
using ProtectionGaps = std::map<NodeId, std::vector<Safeguard>>;
ProtectionGaps protection_gaps(const Protections& nodes);
// "is less protected than other nodes: it lacks a password and an audit log"
std::string gap_text(const std::vector<Safeguard>& lacking);
// "Restart it with the same --requirepass-file and --audit-log as the others"
std::string gap_advice(const std::vector<Safeguard>& lacking);

// What a node knows of the protection of all nodes. They exchange it in questions (ask_others):
// both a question and its answer tell that of their sender.
class ProtectionBoard {
 public:
  explicit ProtectionBoard(NodeId self) : self_(self) {}

  const Protections& all() const { return all_; }
  bool set_own(const Protection& own);  // true: it has changed
  // Forgets the nodes that are not among `reachable`: they may come back with other settings.
  void keep_only(const std::vector<NodeId>& reachable);

  std::vector<std::string> question() const;
  void asked(uint64_t ticket) { ticket_ = ticket; }
  bool awaits_answers() const { return ticket_ != 0; }
  // None, false: it is not about protection.
  std::optional<Payload> on_question(const std::vector<std::string>& words);
  bool on_answers(uint64_t ticket, const std::vector<Payload>& answers);

 private:
  std::string own_text() const;
  void learn(std::string_view text);

  NodeId self_;
  Protections all_;
  uint64_t ticket_ = 0;
};

}  // namespace coterie::server
