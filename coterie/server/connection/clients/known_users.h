// The users as far as the clients of this node have followed them, and which logins are confirmed.
// Logins (access/logins.h) keeps both up to date.
#pragma once

#include <memory>

#include "coterie/server/connection/clients/client_info.h"

namespace coterie::state {
class Users;
}

namespace coterie::server {

struct KnownUsers {
  const state::Users& all() const;                  // valid within the turn
  bool any() const { return followed != nullptr; }  // false: none was ever changed
  bool is_confirmed(const ClientInfo& client) const {
    return client.login_round <= confirmed_round;
  }
  // What the commands of this client carry to the state.
  state::Caller caller(const ClientInfo& client) const {
    return client.account == nullptr ? state::Caller{} : caller_of(client, *client.account);
  }
  state::Caller caller_of(const ClientInfo& client, const state::Account& account) const;

  std::shared_ptr<const state::Users> followed;
  uint64_t confirmed_round = 0;
};

}  // namespace coterie::server
