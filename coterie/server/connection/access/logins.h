// Who the clients of a node are. Every login passes Logins::log_in, and every end of one
// Logins::log_out. When the replicated users change (server/state/acl/users.h), open connections follow.
//
// A node may be behind, so what it knows of the users may be outdated. The state checks every read and
// write again when it executes it (server/state/access.h). For the rest:
//   1. A request whose answer depends on the users waits for a refresh: a read index that all waiting
//      clients share. Without a majority it is answered from what the node knows.
//   2. A login without a refresh is unconfirmed, until the node has applied a read index that it asked
//      for later. If the user turns out to have been locked meanwhile, the login is void.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/access/configured_start.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/clients/scheduler.h"
#include "coterie/server/connection/topology/failovers.h"

namespace coterie::server {

inline constexpr std::string_view wrong_password_error =
    "WRONGPASS invalid username-password pair or user is disabled.";
inline constexpr std::string_view protected_mode_error =
    "DENIED Redis is running in protected mode because protected mode is enabled and no password "
    "is set for the default user. In this mode connections are only accepted from the loopback "
    "interface. To let other machines in, start every node with --requirepass or "
    "--requirepass-file.";

// `implicit`: as the default user, who needs no password.
enum class LoginMethod : uint8_t { implicit, password, certificate, token };

// What has become of a request that needs the users. Neither: it may go on.
struct Progress {
  bool held = false;       // nothing was done: the client is scheduled when it may try again
  std::string error = {};  // the reply

  bool stopped() const { return held || !error.empty(); }
};

class Logins {
 public:
  Logins(const NodeContext& context, const Clients& clients, KnownUsers& known_users,
         Scheduler& scheduler, Failovers& failovers, Tenants& tenants, Permissions& permissions)
      : context_(context),
        clients_(clients),
        known_users_(known_users),
        scheduler_(scheduler),
        failovers_(failovers),
        tenants_(tenants),
        permissions_(permissions) {}

  // As far as this node has applied them. Valid within the turn.
  const state::Users& users() const { return known_users_.all(); }
  bool has_users() const { return known_users_.any(); }  // false: none was ever changed

  // --- Logging in and out.
  // AUTH and HELLO. A failure leaves the client logged in as it was.
  Progress authenticate(LocalCall& call, std::string_view user, std::string_view secret);
  // Without AUTH: as the user of the client's certificate, or else as the default user if that needs no
  // password. The client may remain logged out. Returns the error if its login was refused.
  std::string log_in_implicitly(Client& client);
  // For a client whose credentials are right. Returns the error if it is refused even so.
  std::string log_in(Client& client, const std::shared_ptr<const state::Account>& account,
                     LoginMethod method);
  // RESET, the login of another user, a void login, and the end of the connection.
  void log_out(Client& client);

  // The user, if it is on and this is its password. Otherwise nullptr. `remote`: address:port.
  std::shared_ptr<const state::Account> check_password(std::string_view user,
                                                       std::string_view password,
                                                       std::string_view remote) const;
  bool default_has_no_password() const;  // neither a replicated one nor --requirepass
  // Whether a client from `remote` is the default user without a login.
  bool is_open_to(std::string_view remote) const;
  // Whether protected mode leaves a client from `remote` no way to log in.
  bool is_closed_to(std::string_view remote) const;
  // The node has started, and has reason to think that there are users which it does not know yet.
  // Nobody can log in.
  bool users_pending() const;
  std::string users_unknown_error() const;  // the reply meanwhile
  // Whether a client that is not logged in may turn out to need no AUTH when its request is admitted.
  // Its input is parsed without the limits for unauthenticated clients.
  bool may_need_no_auth(const Client& client) const;

  // --- Waiting for the users.
  // Rule 1. True: the request is to be held. Otherwise the users are as fresh as they can be had.
  bool awaits_refresh(Client& client);
  // Before the input of a client that is not logged in is parsed, with the limits for such clients.
  // True: it is to be held, since the client may turn out to need no AUTH.
  bool holds_input(Client& client);
  // False once the node has been up to date: then readiness() has nothing to say.
  bool starting() const { return starting_; }
  // Whether the node is starting() and reckons with changes of users that it has missed. One that
  // knows of no users does so only if it has neither --requirepass nor a replica from an earlier run.
  bool guards_start() const;
  // Whether a request may go on while starting(). Nothing does while users_pending(). With
  // guards_start(), what the state will not check waits for the users too: administration
  // and READONLY reads.
  Progress readiness(Client& client, const state::CommandDefinition& command);

  ConfiguredStart& configured() { return configured_; }

  // --- For the hub.
  // After the state has changed, and before anything of that is sent to a client.
  void follow_users();
  void end_of_applying();  // the same, and confirms logins
  void turn();
  void on_reply(node::Ticket ticket, const Reply& reply);

 private:
  Progress authenticate_token(LocalCall& call, std::string_view user, std::string_view token);
  Progress refuse_login(LocalCall& call, std::string_view method, std::string_view user,
                        std::string_view error);
  void follow(Client& client);
  void revoke(Client& client);
  bool is_catching_up() const;  // since its start, and the cluster is in reach
  bool is_never_behind() const;
  bool can_refresh() const;
  bool is_default_open_to(std::string_view remote) const;  // by the users that the node knows
  void begin_refresh();
  void end_refresh();

  const NodeContext& context_;
  const Clients& clients_;
  KnownUsers& known_users_;
  Scheduler& scheduler_;
  Failovers& failovers_;
  Tenants& tenants_;
  Permissions& permissions_;
  bool starting_ = true;
  bool caught_up_ = false;
  bool began_empty_ = false;  // the node had no replica when it was started
  node::Ticket refresh_ = 0;  // 0: none is under way
  bool refreshed_ = false;    // the last one has succeeded
  Instant refresh_until_;
  std::vector<ClientId> refreshing_, next_refresh_;
  ConfiguredStart configured_{context_, known_users_};
};

}  // namespace coterie::server
