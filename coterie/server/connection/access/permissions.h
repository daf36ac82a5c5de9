// What the clients of a node may do, as far as the node decides that, and what becomes of a denial.
// Every denial passes Permissions::deny, also a wrong password and one that the state has decided.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/state/acl/denial.h"

namespace coterie::server {

// An entry of ACL LOG. Equal denials that follow each other within a minute are one.
struct LoggedDenial {
  uint64_t id = 0;
  uint64_t count = 1;
  state::DeniedRequest denial;  // with its texts cut to Permissions::logged_bytes_max
  std::string client;           // of the last one, as in CLIENT LIST
  WallTime first, last;
};

class Permissions {
 public:
  static constexpr size_t logged_bytes_max = 1'024;

  Permissions(const NodeContext& context, Counters& counters, const KnownUsers& known_users)
      : context_(context), counters_(counters), known_users_(known_users) {}

  // Counts it for INFO, and enters it in ACL LOG. `client` is nullptr if it has left.
  void deny(const Client* client, state::DeniedRequest denial);
  // Whether a client in MONITOR is shown this command. It must be allowed all its channels, and to read
  // all its keys. One that may not read every key is shown no command without keys and channels.
  bool may_see_in_monitor(const ClientInfo& monitor, const state::CommandDefinition& command,
                          Words args) const;

  std::deque<LoggedDenial> log;  // the newest first
  // Writes a client's line of CLIENT LIST. Set by the hub.
  std::function<std::string(const Client&)> describe_client;

 private:
  const NodeContext& context_;
  Counters& counters_;
  const KnownUsers& known_users_;
  uint64_t entries_ = 0;
};

// Why `account` may not send this request, which includes the commands within ONCE and FENCE. None: it
// may. `words`: the name first. REQUIRES: their number fits the command's arity
std::optional<state::DeniedRequest> denial_of(const NodeContext& context,
                                              const state::Account& account,
                                              const state::CommandDefinition& command, Words words);

// Whether the client may be told the name of this key, or that something has happened to it.
bool may_hear_of(const ClientInfo& client, std::string_view key);
bool may_hear_of_all_keys(const ClientInfo& client);
bool may_read_everything(const ClientInfo& client);  // as a backup does

bool may_monitor(const NodeContext& context, const state::Account& account);

}  // namespace coterie::server
