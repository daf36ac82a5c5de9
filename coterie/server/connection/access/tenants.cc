// See tenants.h.
#include "coterie/server/connection/access/tenants.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

constexpr Duration refusals_report_interval = seconds(10);

// A tenth of a second's worth: a larger burst would be a longer delay for the other tenants.
Throttle::Rate rate_of_requests(int64_t per_second) {
  return {per_second, std::max<int64_t>(per_second / 10, 10)};
}

// One machine can usually choose any address of its /64.
IpAddress tenant_address(std::string_view remote) {
  const IpAddress address = IpAddress::of_remote(remote).value_or(IpAddress());
  return address.is_v4() ? address : address.first_bits(64);
}

std::string source_text(std::string_view remote) {
  return IpAddress::of_remote(remote).value_or(IpAddress()).text();
}

// A new connection is the default user's only until it logs in, which it may be about to do.
bool has_acted_as_its_user(const ClientInfo& info) {
  return info.authenticated && (info.user != "default" || info.has_acted);
}

}  // namespace

// The time of the context may be that of the turn before.
Instant Tenants::now() const {
  return std::max(context_.now().monotonic, context_.process().monotonic());
}

void Tenants::report(std::string_view remote, std::string_view user, std::string_view setting) {
  if (Audit* audit = context_.settings().audit) audit->refused(remote, user, setting);
  if (now() < report_at_) {
    ++unreported_;
    return;
  }
  report_at_ = now() + refusals_report_interval;
  std::string line = fmt::format("refused {} because of {}", remote, setting);
  if (!user.empty()) line += fmt::format(" of user '{}'", readable(user));
  if (unreported_ > 0)
    line +=
        fmt::format(" ({} more refusals since the last such line)", std::exchange(unreported_, 0));
  context_.warn(line);
}

void Tenants::note_not_allowed(std::string_view remote, std::string_view setting) {
  ++counters_.refused_by_allow_list;
  report(remote, {}, setting);
}

std::string Tenants::connection_refusal(std::string_view remote) {
  const Settings& settings = context_.settings();
  if (!settings.allowed_clients.allows_remote(remote)) {
    note_not_allowed(remote, "allow-clients");
    return fmt::format("DENIED the address {} is not in this node's allow-clients list",
                       source_text(remote));
  }
  if (settings.clients_per_address_max == 0) return {};
  const auto found = addresses_.find(tenant_address(remote));
  if (found == addresses_.end() ||
      found->second.connections < static_cast<size_t>(settings.clients_per_address_max))
    return {};
  ++counters_.refused_by_connection_limit;
  report(remote, {}, "maxclients-per-address");
  return fmt::format(
      "ERR max number of clients reached for the address {}: maxclients-per-address is {}",
      source_text(remote), settings.clients_per_address_max);
}

TenantShare& Tenants::share_of(Client& client) {
  ClientInfo& info = client.info();
  if (info.share != nullptr) return *info.share;
  TenantShare& share = shares_[info.id];
  share.at_address.client = share.at_user.client = share.at_login.client = info.id;
  info.share = &share;
  return share;
}

void Tenants::set_rates(Tenant& address) {
  const Settings& settings = context_.settings();
  const int64_t failures = settings.failed_login_rate_per_address;
  address.requests.set_rate(rate_of_requests(settings.request_rate_per_address), now());
  address.failed_logins.set_rate({.per_second = failures, .burst = 10 * failures, .prepaid = false},
                                 now());
}

Tenant& Tenants::address_of(std::string_view remote) {
  const auto [entry, is_new] = addresses_.try_emplace(tenant_address(remote));
  if (is_new) set_rates(entry->second);
  return entry->second;
}

void Tenants::join_address(Client& client) {
  TenantShare& share = share_of(client);
  if (share.address != nullptr) return;
  share.address = &address_of(client.info().remote);
  ++share.address->connections;
}

void Tenants::connected(Client& client) {
  const Settings& settings = context_.settings();
  if (settings.clients_per_address_max > 0 || settings.request_rate_per_address > 0)
    join_address(client);
}

bool Tenants::has_room_for_absent() const {
  return addresses_.size() < absent_addresses_max + clients_.all().size();
}

// An address that owes something is remembered, or a new connection would get a new burst.
void Tenants::left(Client& client) {
  const TenantShare* share = client.info().share;
  if (share == nullptr) return;
  leave_user(client);
  if (share->address != nullptr && --share->address->connections == 0 && !has_room_for_absent())
    addresses_.erase(tenant_address(client.info().remote));
  client.info().share = nullptr;
  shares_.erase(client.info().id);
}

void Tenants::forget_absent_addresses() {
  const Instant time = now();
  forget_at_ = time + seconds(1);
  for (auto entry = addresses_.begin(); entry != addresses_.end();) {
    const Tenant& address = entry->second;
    const bool forgotten = address.connections == 0 && address.requests.rested(time) &&
                           address.failed_logins.rested(time);
    entry = forgotten ? addresses_.erase(entry) : std::next(entry);
  }
}

void Tenants::settings_changed() {
  for (const auto& [id, client] : clients_.all()) {
    stop_waiting(*client);
    connected(*client);
  }
  for (auto& [key, address] : addresses_) set_rates(address);
}

// It asks again in its next turn.
void Tenants::stop_waiting(Client& client) {
  TenantShare* share = client.info().share;
  if (share == nullptr) return;
  if (is_throttled(client.info())) scheduler_.schedule(client);
  if (share->user != nullptr) share->user->requests.withdraw(share->at_user, agenda_);
  if (share->address != nullptr) {
    share->address->requests.withdraw(share->at_address, agenda_);
    share->address->failed_logins.withdraw(share->at_login, agenda_);
  }
}

void Tenants::leave_user(Client& client) {
  TenantShare* share = client.info().share;
  if (share == nullptr) return;
  if (is_throttled(client.info())) stop_waiting(client);
  if (share->user != nullptr) --share->user->connections;
  share->user = nullptr;
  share->user_name.reset();
  client.info().user_has_order_per_group = false;
  share->at_user.credit = 0;
}

void Tenants::join_user(Client& client, std::string_view user) {
  leave_user(client);
  TenantShare& share = share_of(client);
  share.user_name = user;
  const auto found = users_.find(user);
  if (found == users_.end()) return;
  share.user = &found->second;
  ++share.user->connections;
  client.info().user_has_order_per_group = user_limits_->find(user)->order_per_group;
}

std::string Tenants::source_refusal(const Client& client, std::string_view user) {
  const state::UserLimit* limit = user_limits_->find(user);
  const std::string& remote = client.info().remote;
  if (limit == nullptr || limit->from.allows_remote(remote)) return {};
  ++counters_.refused_by_allow_list;
  report(remote, user, "FROM");
  return fmt::format("DENIED the user '{}' may not connect from the address {}", readable(user),
                     source_text(remote));
}

bool Tenants::allows_source(std::string_view remote, std::string_view user) {
  follow_user_limits();
  const state::UserLimit* limit = limits_users() ? user_limits_->find(user) : nullptr;
  return limit == nullptr || limit->from.allows_remote(remote);
}

std::string Tenants::login_refusal(Client& client, std::string_view user) {
  follow_user_limits();
  return limits_users() ? user_refusal(client, user) : std::string();
}

std::string Tenants::user_refusal(Client& client, std::string_view user) {
  const TenantShare* share = client.info().share;
  if (share != nullptr && share->user_name == user) return {};
  if (std::string error = source_refusal(client, user); !error.empty()) return error;
  const state::UserLimit* limit = user_limits_->find(user);
  if (limit == nullptr || limit->connections_max == 0 ||
      connections_of(user) < static_cast<size_t>(limit->connections_max)) {
    join_user(client, user);
    return std::string();
  }
  ++counters_.refused_by_connection_limit;
  report(client.info().remote, user, "CONNECTIONS");
  return fmt::format(
      "ERR max number of clients reached for the user '{}': it may have {} on each node",
      readable(user), limit->connections_max);
}

size_t Tenants::connections_of(std::string_view user) const {
  const auto found = users_.find(user);
  return found == users_.end() ? 0 : found->second.connections;
}

// Connections beyond a lowered limit stay open. Those from addresses that are not allowed do not.
void Tenants::follow_user_limits() {
  const node::Catalog* state = context_.view().catalog();
  if (state == nullptr || state->data().user_limits == user_limits_) return;
  user_limits_ = state->data().user_limits;
  for (const auto& [id, client] : clients_.all()) leave_user(*client);
  if (!limits_users()) return users_.clear();
  for (auto user = users_.begin(); user != users_.end();)
    user = user_limits_->find(user->first) == nullptr ? users_.erase(user) : std::next(user);
  for (const auto& [name, limit] : user_limits_->by_name)
    users_[name].requests.set_rate(rate_of_requests(limit.request_rate), now());
  for (const auto& [id, client] : clients_.all()) {
    if (!has_acted_as_its_user(client->info()) || client->closed()) continue;
    if (source_refusal(*client, client->info().user).empty()) {
      join_user(*client, client->info().user);
    } else {
      client->close_at_once();
      client->touch();
    }
  }
}

// Behind a proxy all clients have one address, so a cluster with only --requirepass has to ask for it.
bool Tenants::limits_failed_logins() const {
  const Settings& settings = context_.settings();
  return settings.failed_login_rate_per_address != 0 &&
         (settings.failed_login_rate_given || known_users_.any());
}

void Tenants::login_failed(Client& client) {
  if (!limits_failed_logins()) return;
  join_address(client);
  client.info().share->address->failed_logins.borrow(1, now());
}

void Tenants::login_failed(std::string_view remote) {
  if (!limits_failed_logins()) return;
  if (has_room_for_absent() || addresses_.contains(tenant_address(remote)))
    address_of(remote).failed_logins.borrow(1, now());
}

bool Tenants::may_log_in(std::string_view remote) {
  const auto found = addresses_.find(tenant_address(remote));
  return found == addresses_.end() || found->second.failed_logins.is_open(now());
}

bool Tenants::may_log_in(Client& client) {
  if (addresses_.empty() || !addresses_.contains(tenant_address(client.info().remote))) return true;
  join_address(client);
  TenantShare& share = *client.info().share;
  return passes(client, share.address->failed_logins, share.at_login);
}

// REQUIRES: the client is not throttled yet
bool Tenants::passes(Client& client, Throttle& throttle, Throttle::Place& place) {
  if (place.credit > 0 || throttle.pass(place, agenda_, now())) return true;
  client.wait_for(Wait::rate);

  ++(&place == &client.info().share->at_login ? counters_.login_waits : counters_.rate_limit_waits);
  return false;
}

bool Tenants::may_request(Client& client) {
  if (is_throttled(client.info())) {
    client.wait_for(Wait::rate);
    return false;
  }
  TenantShare& share = *client.info().share;
  return (share.address == nullptr || passes(client, share.address->requests, share.at_address)) &&
         (share.user == nullptr || passes(client, share.user->requests, share.at_user));
}

void Tenants::charge_request(Client& client, Words words) {
  TenantShare& share = *client.info().share;
  share.at_login.credit = 0;
  if (share.address == nullptr && share.user == nullptr) return;
  uint64_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + sizeof(uint32_t);
  const auto tokens = static_cast<int64_t>(1 + bytes / bytes_per_request);
  const Instant time = now();
  if (share.address != nullptr) share.address->requests.charge(share.at_address, tokens, time);
  if (share.user != nullptr) share.user->requests.charge(share.at_user, tokens, time);
}

void Tenants::charge_work(const Client& client, uint64_t requests) {
  for (Tenant* tenant : {client.info().share->address, client.info().share->user}) {
    if (tenant != nullptr) tenant->requests.borrow(static_cast<int64_t>(requests), now());
  }
}

void Tenants::charge_user(uint32_t user_id, uint64_t requests) {
  const state::Account* account = known_users_.all().find(user_id);
  const auto found = account == nullptr ? users_.end() : users_.find(account->name);
  if (found != users_.end()) found->second.requests.borrow(static_cast<int64_t>(requests), now());
}

void Tenants::release_throttled() {
  follow_user_limits();
  if (!addresses_.empty() && context_.now().monotonic >= forget_at_) forget_absent_addresses();
  if (agenda_.empty()) return;
  Throttle::serve(agenda_, now(), [this](ClientId id) {
    Client& client = *clients_.find(id);
    client.info().last_active = context_.now().monotonic;  // it was waiting, not idle
    scheduler_.schedule(client);
  });
}

// The process keeps one such time, which CLIENT PAUSE uses too.
void Tenants::await_next_release() {
  if (!std::exchange(awaits_release_, !agenda_.empty()) && agenda_.empty()) return;
  const Pause& pause = scheduler_.pause();
  const Instant next = std::min(agenda_.empty() ? Instant::never() : agenda_.begin()->first,
                                pause.active() ? pause.until() : Instant::never());
  if (next != Instant::never()) context_.process().want_turn_at(next);
}

}  // namespace coterie::server
