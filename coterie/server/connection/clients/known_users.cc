// See known_users.h.
#include "coterie/server/connection/clients/known_users.h"

#include "coterie/server/state/acl/users.h"

namespace coterie::server {

const state::Users& KnownUsers::all() const {
  return followed != nullptr ? *followed : state::Users::initial();
}

state::Caller KnownUsers::caller_of(const ClientInfo& client, const state::Account& account) const {
  if (account.id == 0 && account.locked_at == 0) return {};
  return {client.caller.user,
          is_confirmed(client) ? state::Caller::confirmed : client.caller.login};
}

}  // namespace coterie::server
