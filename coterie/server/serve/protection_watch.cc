// See protection_watch.h.
#include "coterie/server/serve/protection_watch.h"

#include <utility>

#include <fmt/format.h>
#include <sys/xattr.h>

#include "coterie/server/net/sockets/tls_acceptor.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::server {

namespace {
constexpr Duration protection_look_interval = milliseconds(250);
// A node announces its own changes, so asking again only makes up for lost messages.
constexpr Duration ask_interval_if_unknown = seconds(1), ask_interval_if_known = seconds(10);
constexpr Duration protection_answer_timeout = milliseconds(500);
// Of the data directory: the keys of the safeguards that the node has, each between two spaces.
constexpr const char* safeguards_attribute = "user.coterie.safeguards";
}  // namespace

ProtectionWatch::ProtectionWatch(world::NetWorld& world, const NodeContext& context,
                                 const node::Group& control, const Logins& logins,
                                 ProtectionBoard& board, const ServeOptions& options)
    : world_(world),
      context_(context),
      control_(control),
      logins_(logins),
      board_(board),
      options_(options) {
  timer_ = world_.call_at(world_.now().monotonic, [this] { look(); });
}

Protection ProtectionWatch::own_protection(const node::NodeStatus& status) const {
  using enum Safeguard;
  const world::TlsPort* tls = options_.tls_port.get();
  const bool requires_tls =
      tls != nullptr && !tls->accepts_plaintext && !options_.listen.plaintext_port;
  Protection own{{client_tls, requires_tls},
                 {client_certificates,
                  requires_tls && tls->client_certificates == tls::ClientCertificates::required},
                 {peer_tls, options_.peer_credentials != nullptr && !options_.peer_tls_optional},
                 {encryption, status.encryption && status.encryption->key_id != 0},
                 {audit_log, !options_.audit_log.empty()},
                 {client_allow_list, !context_.settings().allowed_clients.empty()},
                 {peer_allow_list, !options_.allowed_peers.empty()}};
  const bool has_http = !options_.http.host.empty();
  if (has_http) own[http_allow_list] = !options_.allowed_http.empty();
  // The users can protect all nodes at once, and a node that is starting may not know them yet.
  const auto& anybody = logins_.users().default_user()->rules;
  const auto by_flag_or_users = [&](Safeguard safeguard, bool by_flag) {
    if (by_flag || !logins_.starting()) own[safeguard] = by_flag || !anybody.on || !anybody.nopass;
  };
  by_flag_or_users(login, !context_.settings().password.empty());
  if (has_http) by_flag_or_users(http_login, options_.http_auth);
  return own;
}

void ProtectionWatch::look() {
  const Instant now = world_.now().monotonic;
  timer_ = world_.call_at(now + protection_look_interval, [this] { look(); });
  const node::NodeStatus status = control_.status();
  std::vector<NodeId> reachable;
  for (const node::MemberStatus& member : status.members) {
    if (member.connected && !member.silent) reachable.push_back(member.node);
  }
  board_.keep_only(reachable);
  const bool own_is_new = board_.set_own(own_protection(status));
  if (own_is_new) report_losses(board_.all().at(options_.node));
  const bool peers_are_new = std::exchange(reachable_, reachable) != reachable;
  // A change of the users reaches the nodes one after the other, so a gap must be seen twice.
  const ProtectionGaps gaps = protection_gaps(board_.all());
  const bool gaps_are_new = std::exchange(seen_, gaps) != gaps;
  if (!gaps_are_new) report(gaps, now);
  if (own_is_new || peers_are_new || gaps_are_new) ask_at_ = now;
  if (now < ask_at_ || board_.awaits_answers()) return;
  ask_at_ = now + (board_.all().size() < reachable.size() ? ask_interval_if_unknown
                                                          : ask_interval_if_known);
  board_.asked(context_.administration().ask_others(board_.question(), protection_answer_timeout));
  world_.want_turn();
}

// A file system without extended attributes remembers nothing, which is no reason to stop.
void ProtectionWatch::report_losses(const Protection& own) {
  char bytes[512];
  const ssize_t size = ::getxattr(options_.data.c_str(), safeguards_attribute, bytes, sizeof bytes);
  const std::string_view before(bytes, size < 0 ? 0 : static_cast<size_t>(size));
  std::string after;
  for (const SafeguardWords& words : safeguards) {
    const std::string key = fmt::format(" {} ", words.key);
    const bool had = before.find(key) != before.npos;
    const auto known = own.find(words.safeguard);
    if (known == own.end() ? had : known->second) {
      after += key;
    } else if (had) {
      world_.log(
          world::LogLevel::warning,
          fmt::format(
              "this node had {}, and now runs without. If that is a mistake, restart it with {}",
              words.name, words.flag));
    }
  }
  if (after != before)
    ::setxattr(options_.data.c_str(), safeguards_attribute, after.data(), after.size(), 0);
}

void ProtectionWatch::report(const ProtectionGaps& gaps, Instant now) {
  if (now >= repeat_at_) reported_.clear();
  if (reported_.empty()) repeat_at_ = now + seconds(3'600);
  for (const auto& [node, lacking] : gaps) {
    if (const auto old = reported_.find(node); old != reported_.end() && old->second == lacking)
      continue;
    world_.log(world::LogLevel::warning,
               fmt::format("node {} {}. {}", node.value, gap_text(lacking), gap_advice(lacking)));
  }
  reported_ = gaps;
}

}  // namespace coterie::server
