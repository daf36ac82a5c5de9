// See logins.h: how a node finds out that it knows the users.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using Refresh = ClientInfo::Refresh;

// What no replica checks when it is executed, and could show or change something of value.
bool is_decided_here(const ClientInfo& client, const state::CommandDefinition& command) {
  if (!is_local(command)) return client.stale_reads && command.has(state::flag_readonly);
  return command.has(state::flag_admin) || local_part(command).merge_rule != nullptr;
}

}  // namespace

bool Logins::users_pending() const {
  return starting_ && (configured_.is_awaited() || context_.view().freshness().users_pending);
}

bool Logins::guards_start() const {
  const Settings& settings = context_.settings();
  if (!starting_ || !settings.guards_start) return false;
  if (has_users() || users_pending()) return true;
  return settings.password.empty() && (began_empty_ || context_.view().catalog() == nullptr);
}

bool Logins::is_catching_up() const {
  if (!guards_start()) return false;
  const node::NodeView& view = context_.view();
  if (view.catalog() != nullptr) return static_cast<bool>(view.leader());
  // A node with an empty disk hears of no leader until it has been taken in.
  return std::ranges::any_of(view.status().members, [&](const node::MemberStatus& member) {
    return member.connected && member.node != context_.node();
  });
}

std::string Logins::users_unknown_error() const {
  if (configured_.is_in_doubt())
    return fmt::format("LOADING not executed: {}", ConfiguredStart::doubt_text);
  if (configured_.is_awaited()) {
    const std::string& refusal = configured_.refusal();
    return fmt::format(
        "LOADING not executed: the users of --aclfile, or a new --requirepass, are not in force "
        "yet. {}",
        refusal.empty() ? "That needs a majority, and this version's feature level" : refusal);
  }
  return "LOADING not executed: this node has just started, and knows the users when it has caught "
         "up with a majority";
}

bool Logins::can_refresh() const { return !is_never_behind() && !failovers_.majority_lost(); }

bool Logins::is_never_behind() const {
  return !starting_ && (context_.nodes() == 1 || context_.view().freshness().next_round == 0);
}

bool Logins::awaits_refresh(Client& client) {
  Refresh& refresh = client.info().refresh;
  if (refresh == Refresh::none && can_refresh()) {
    refresh = Refresh::awaited;
    next_refresh_.push_back(client.info().id);
    context_.want_turn();
  }
  if (refresh != Refresh::awaited) return false;
  client.wait_for(Wait::users);
  return true;
}

bool Logins::holds_input(Client& client) {
  if (!users_pending() && client.socket().certificate_user.empty() &&
      client.info().refresh == Refresh::none)
    return false;
  if (awaits_refresh(client)) return true;
  log_in_implicitly(client);  // admission reports a refusal
  return false;
}

Progress Logins::readiness(Client& client, const state::CommandDefinition& command) {
  if (command.has(state::flag_no_auth)) return {};
  if (!users_pending() && !(guards_start() && is_decided_here(client.info(), command))) return {};
  if (awaits_refresh(client)) return {.held = true};
  if (!users_pending() && !is_catching_up()) return {};
  if (users_pending() && local_part(command).has(local_governs)) client.close_after_replies();
  return {.error = users_unknown_error()};
}

// In this order: a login is confirmed only if it has outlasted the changes that were applied with it.
void Logins::end_of_applying() {
  follow_users();
  const node::Freshness freshness = context_.view().freshness();
  const bool caught_up = freshness.applied_round > 0 || freshness.next_round == 0;
  if (starting_ && caught_up && !configured_.is_awaited()) starting_ = false;
  known_users_.confirmed_round =
      !starting_ && context_.nodes() == 1 ? UINT64_MAX : freshness.applied_round;
  if (!caught_up || std::exchange(caught_up_, true)) return;
  const Settings& settings = context_.settings();
  if (has_users() || !settings.acl_file.path.empty() || !settings.reset_default_user.empty())
    context_.want_turn();
}

void Logins::turn() {
  if (starting_ && context_.view().catalog() == nullptr) began_empty_ = true;
  const Instant now = context_.now().monotonic;
  if (caught_up_ && !configured_.is_done()) configured_.turn(starting_);
  if (!refreshing_.empty()) {
    if ((refresh_ != 0 || users_pending()) && now < refresh_until_) return;
    end_refresh();
  }
  if (!next_refresh_.empty()) begin_refresh();
}

// One at a time, so all clients together cost the leader as much as one that reads.
void Logins::begin_refresh() {
  refresh_ = context_.gateway().read({}, *state::command_by_number(state::number::revisions), 0,
                                     state::catch_up_keys, false, {});
  refreshed_ = false;
  refresh_until_ = context_.now().monotonic + context_.settings().election_patience;
  refreshing_.swap(next_refresh_);
  for (const ClientId id : refreshing_) {
    if (Client* client = clients_.find(id)) client->info().input_after_refresh = false;
  }
}

void Logins::on_reply(node::Ticket ticket, const Reply& reply) {
  if (ticket != refresh_) return configured_.on_reply(ticket, reply);
  refresh_ = 0;
  refreshed_ = !is_error(reply);
  context_.want_turn();
}

void Logins::end_refresh() {
  if (refresh_ != 0) context_.gateway().cancel(std::exchange(refresh_, 0));
  for (const ClientId id : std::exchange(refreshing_, {})) {
    Client* client = clients_.find(id);
    if (client == nullptr || client->info().refresh != Refresh::awaited) continue;
    client->info().refresh = refreshed_ ? Refresh::done : Refresh::failed;
    scheduler_.schedule(*client);
  }
}

}  // namespace coterie::server
