// Keeps the clients of a node from crowding each other out (docs/secure/quotas.md): the allow-lists, and the
// limits on the connections, the request rate and the failed logins of each user and each address.
// The limits of users are replicated (server/state/data/user_limits.h), but each node counts by
// itself.
//
// A client that is over a rate gets no error. It is throttled: its request waits in the input
// buffer, and its socket is not read. Time alone frees it, so no deadlock can come of that.
//
// A client to which no limit applies has no TenantShare, and its requests cost a test of a pointer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/text/networks.h"
#include "coterie/server/connection/access/throttle.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/scheduler.h"

namespace coterie::state {
class UserLimits;
}  // namespace coterie::state

namespace coterie::server {

// A user or an address.
struct Tenant {
  size_t connections = 0;
  Throttle requests;
  Throttle failed_logins;  // of an address only
};

// What one connection is counted against.
struct TenantShare {
  Tenant* address = nullptr;  // nullptr: none
  Tenant* user = nullptr;     // likewise
  // Whose limits it was last checked against, even if that user has none.
  std::optional<std::string> user_name;
  Throttle::Place at_address, at_user, at_login;
};

// Whether the client stands in the queue of a throttle. That can last while it waits for something else.
inline bool is_throttled(const ClientInfo& client) {
  const TenantShare* share = client.share;
  return share != nullptr &&
         (share->at_address.waits || share->at_user.waits || share->at_login.waits);
}

class Tenants {
 public:
  // A request counts once, and once more for each of these that it or its reply takes.
  static constexpr uint64_t bytes_per_request = PipelineOwner::charged_bytes;
  static constexpr Duration time_per_request = microseconds(100);
  // Addresses that are remembered although they have no connection.
  static constexpr size_t absent_addresses_max = 10'000;

  Tenants(const NodeContext& context, const Clients& clients, Counters& counters,
          const KnownUsers& known_users, Scheduler& scheduler)
      : context_(context),
        clients_(clients),
        counters_(counters),
        known_users_(known_users),
        scheduler_(scheduler) {}

  // --- Connections. A refusal is an error with its code; empty: there is none. It has been counted
  // and reported.
  std::string connection_refusal(std::string_view remote);
  // For the ports that have no clients. `setting` names the allow-list.
  void note_not_allowed(std::string_view remote, std::string_view setting);
  void connected(Client& client);
  void left(Client& client);

  // --- Logins.
  // To be asked last, when all else about a login is right. Unless it is refused, the connection
  // counts as one of that user from now on.
  std::string login_refusal(Client& client, std::string_view user);
  void login_failed(Client& client);
  // False: the client is throttled, because logins from its address have failed too often.
  bool may_log_in(Client& client);
  // The same two where a login cannot wait and is refused instead: in EXEC, and over HTTP.
  void login_failed(std::string_view remote);
  bool may_log_in(std::string_view remote);
  // Whether the user's FROM allows this address. For HTTP, where no connection counts as the user's.
  bool allows_source(std::string_view remote, std::string_view user);

  // --- Requests.
  bool limits_users() const { return user_limits_ != nullptr; }
  // As login_refusal(), for a client that may have become `user` without AUTH, or before the user had
  // limits. REQUIRES: limits_users()
  std::string user_refusal(Client& client, std::string_view user);
  // These three REQUIRE: client.info().share
  bool may_request(Client& client);  // false: it is throttled, and is scheduled when it may go on
  void charge_request(Client& client, Words words);
  void charge_work(const Client& client, uint64_t requests);  // when the cost has become known
  // The same for a write whose client has left.
  void charge_user(uint32_t user_id, uint64_t requests);

  // For the hub's turn: before and after the clients that were held back go on.
  void release_throttled();
  void await_next_release();
  void settings_changed();
  void follow_user_limits();  // if those of the state have changed

  size_t connections_of(std::string_view user) const;  // 0 if the user has no limits
  size_t addresses() const { return addresses_.size(); }

 private:
  Instant now() const;
  TenantShare& share_of(Client& client);
  void join_address(Client& client);
  void set_rates(Tenant& address);
  Tenant& address_of(std::string_view remote);
  bool has_room_for_absent() const;
  bool limits_failed_logins() const;
  std::string source_refusal(const Client& client, std::string_view user);
  void join_user(Client& client, std::string_view user);
  void leave_user(Client& client);
  void stop_waiting(Client& client);
  bool passes(Client& client, Throttle& throttle, Throttle::Place& place);
  void forget_absent_addresses();
  void report(std::string_view remote, std::string_view user, std::string_view setting);

  const NodeContext& context_;
  const Clients& clients_;
  Counters& counters_;
  const KnownUsers& known_users_;
  Scheduler& scheduler_;
  std::shared_ptr<const state::UserLimits> user_limits_;  // that `users_` follows
  std::map<std::string, Tenant, std::less<>> users_;
  std::map<IpAddress, Tenant> addresses_;  // IPv6 addresses by their first 64 bits
  std::map<ClientId, TenantShare> shares_;
  Throttle::Agenda agenda_;
  bool awaits_release_ = false;
  Instant forget_at_, report_at_;
  uint64_t unreported_ = 0;
};

}  // namespace coterie::server
