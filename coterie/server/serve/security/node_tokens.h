// Logins with signed tokens on one node (docs/secure/tokens.md): follows the file of keys, keeps signature
// checks within a share of the event loop's time, and closes connections whose token has ended.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/token_bucket.h"
#include "coterie/server/connection/access/token_logins.h"
#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/serve/options/token_options.h"
#include "coterie/server/token/key_file.h"
#include "coterie/server/token/token.h"

namespace coterie::server {

class NodeAudit;
class Services;

class NodeTokens final : public TokenLogins {
 public:
  // Errors as KeyFile::open. `world` and `audit`, which may be null, outlive it,
  // and `world` runs no turn after it.
  static Result<std::unique_ptr<NodeTokens>> open(world::NetWorld& world,
                                                  const TokenOptions& options, NodeAudit* audit);
  ~NodeTokens();

  // Before the first client.
  void attach(Services& services) { services_ = &services; }
  // As check(). Without `user`, the token may be for any. The processor time that this takes is
  // borrowed from `time`, in microseconds.
  Result<token::Verified> verify(std::optional<std::string_view> user, std::string_view token,
                                 TokenBucket& time) const;

  // TokenLogins
  bool is_token(std::string_view secret) const override { return token::looks_like_token(secret); }
  bool may_check(Client& client) override;
  Result<Grant> check(std::string_view user, std::string_view token) override;
  void bind(Client& client, Grant grant) override;
  void release(Client& client) override;

 private:
  NodeTokens(world::NetWorld& world, const TokenOptions& options, NodeAudit* audit,
             token::KeyFile keys);
  void poll();
  void on_reloaded(const Result<void>& reloaded);
  void log_keys() const;
  void await_check_time();
  void call_waiting();
  void await_expiry();
  void close_expired();
  void close(ClientId id, std::string_view reason);

  world::NetWorld& world_;
  const token::Expected expected_;
  const std::vector<std::string> user_patterns_;
  NodeAudit* audit_;
  Services* services_ = nullptr;
  token::KeyFile keys_;
  bool keys_are_in_doubt_ = false;  // the file has changed, and cannot be used
  // A quarter of the time, and a millisecond without a break.
  TokenBucket check_time_{{.tokens = 250'000, .per = seconds(1), .burst = 1'000},
                          world::monotonic_now()};
  std::map<uint64_t, ClientId> waiting_;  // by ClientInfo::token_queue_place
  uint64_t last_place_ = 0;
  bool calling_ = false;  // clients have left waiting_ in this turn, and are yet to be resumed
  std::map<ClientId, Grant> grants_;
  std::set<std::pair<WallTime, ClientId>> by_expiry_;
  world::TimerId poll_timer_ = 0, call_timer_ = 0, expiry_timer_ = 0;
};

}  // namespace coterie::server
