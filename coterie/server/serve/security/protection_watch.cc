// See protection_watch.h.
#include "coterie/server/serve/security/protection_watch.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/serve/security/protection_record.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::server {

namespace {
constexpr Duration protection_look_interval = milliseconds(250);
// A node announces its own changes, so asking again only makes up for lost messages.
constexpr Duration ask_interval_if_unknown = seconds(1), ask_interval_if_known = seconds(10);
constexpr Duration protection_answer_timeout = milliseconds(500);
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

Protection ProtectionWatch::own_protection() const {
  using enum Safeguard;
  Protection own = protection_of(options_);
  own[client_allow_list] = !context_.settings().allowed_clients.empty();
  // The users can protect all nodes at once, and a node that is starting may not know them yet.
  const auto& anybody = logins_.users().default_user()->rules;
  for (const Safeguard safeguard : {login, http_login}) {
    if (!own.contains(safeguard) || own[safeguard]) continue;
    own[safeguard] = !anybody.on || !anybody.nopass;
    if (logins_.starting()) own.erase(safeguard);
  }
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
  const Protection own = own_protection();
  const bool own_is_new = board_.set_own(own);
  if (own_is_new && own.contains(Safeguard::login)) {
    if (const auto kept = check_login_of_attribute(options_, own.at(Safeguard::login)); !kept)
      return world_.stop(kept.error().message);
  }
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
