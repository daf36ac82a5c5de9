// See node_tokens.h.
#include "coterie/server/serve/security/node_tokens.h"

#include <algorithm>
#include <ctime>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/serve/security/node_audit.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::server {

namespace {

constexpr Duration key_poll_interval = milliseconds(250);
constexpr size_t called_at_once = 32;  // more than fit into one burst of checks

// Not the clock's time: on a busy machine that includes the work of others.
int64_t thread_microseconds() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return time.tv_sec * 1'000'000 + time.tv_nsec / 1'000;
}

}  // namespace

Result<std::unique_ptr<NodeTokens>> NodeTokens::open(world::NetWorld& world,
                                                     const TokenOptions& options,
                                                     NodeAudit* audit) {
  COTERIE_TRY(keys, token::KeyFile::open(options.keys_file));
  return std::unique_ptr<NodeTokens>(new NodeTokens(world, options, audit, std::move(keys)));
}

NodeTokens::NodeTokens(world::NetWorld& world, const TokenOptions& options, NodeAudit* audit,
                       token::KeyFile keys)
    : world_(world),
      expected_{options.issuer, options.audience, options.user_claim, options.clock_leeway},
      user_patterns_(options.users),
      audit_(audit),
      keys_(std::move(keys)) {
  log_keys();
  world_.on_hangup([this] { on_reloaded(keys_.reload()); });
  poll_timer_ = world_.call_at(world::monotonic_now() + key_poll_interval, [this] { poll(); });
}

NodeTokens::~NodeTokens() {
  for (const world::TimerId timer : {poll_timer_, call_timer_, expiry_timer_}) world_.cancel(timer);
}

void NodeTokens::poll() {
  poll_timer_ = world_.call_at(world::monotonic_now() + key_poll_interval, [this] { poll(); });
  if (const auto reloaded = keys_.poll()) on_reloaded(*reloaded);
  close_expired();  // the wall clock may have been set forward
}

void NodeTokens::log_keys() const {
  const std::string path = readable(keys_.path());
  for (const std::string& warning : keys_.keys().warnings)
    world_.log(world::LogLevel::warning, fmt::format("{}: {}", path, warning));
  const size_t count = keys_.keys().keys.size();
  world_.log(count == 0 ? world::LogLevel::warning : world::LogLevel::info,
             fmt::format("loaded {} key{} for tokens from {}", count, count == 1 ? "" : "s", path));
}

void NodeTokens::on_reloaded(const Result<void>& reloaded) {
  if (audit_ != nullptr)
    audit_->reloaded("jwt-keys-file", reloaded ? "" : reloaded.error().message);
  // The change that cannot be read may be the removal of a key.
  keys_are_in_doubt_ = !reloaded;
  if (!reloaded) {
    return world_.log(
        world::LogLevel::warning,
        "no token logs in until the file of keys is repaired: " + reloaded.error().message);
  }
  log_keys();
  std::vector<ClientId> revoked;
  for (const auto& [id, grant] : grants_) {
    if (!keys_.keys().contains(grant.key)) revoked.push_back(id);
  }
  for (const ClientId id : revoked) close(id, "the key of its token was removed");
}

// Clients take turns in the order in which they have asked, one check each.
bool NodeTokens::may_check(Client& client) {
  uint64_t& place = client.info().token_queue_place;
  const bool called = place == 0 ? waiting_.empty() && !calling_ : !waiting_.contains(place);
  if (called && check_time_.tokens(world::monotonic_now()) > 0) {
    place = 0;
    return true;
  }
  if (place == 0) place = ++last_place_;
  waiting_.emplace(place, client.info().id);
  await_check_time();
  return false;
}

void NodeTokens::await_check_time() {
  if (call_timer_ != 0 || (waiting_.empty() && !calling_)) return;
  const Instant when = check_time_.when(1, world::monotonic_now());
  call_timer_ = world_.call_at(when, [this] { call_waiting(); });
}

void NodeTokens::call_waiting() {
  call_timer_ = 0;
  if (check_time_.tokens(world::monotonic_now()) <= 0) return await_check_time();
  calling_ = !waiting_.empty();
  for (size_t i = 0; i < called_at_once && !waiting_.empty(); ++i) {
    if (Client* client = services_->clients().find(waiting_.begin()->second))
      services_->scheduler().schedule(*client);
    waiting_.erase(waiting_.begin());
  }
  await_check_time();
}

Result<token::Verified> NodeTokens::verify(std::optional<std::string_view> user,
                                           std::string_view token, TokenBucket& time) const {
  constexpr int64_t debt_max = 20'000;
  if (keys_are_in_doubt_)
    return fail(Fault::refused, "this node's --jwt-keys-file is invalid: see its log");
  const int64_t began = thread_microseconds();
  auto verified = token::verify(token, keys_.keys(), expected_, world_.now().wall);
  time.borrow(thread_microseconds() - began, debt_max, world::monotonic_now());
  if (!verified) return verified;
  if (user && *user != verified->user) {
    return fail(
        Fault::refused,
        fmt::format("the token is for another user: log in with the name in its \"{}\" claim",
                    readable(expected_.user_claim)));
  }
  if (verified->user == state::default_user_name)
    return fail(Fault::refused, "a token cannot log in the default user");
  const state::SharedAccount account = services_->logins().users().named(verified->user);
  const bool listed = std::ranges::any_of(user_patterns_, [&](const std::string& pattern) {
    return state::glob_matches(pattern, verified->user);
  });
  if (listed && account != nullptr && account->rules.on) return verified;
  return fail(Fault::not_found,
              "the token is valid, but its user does not exist, is off, or is not in --jwt-users");
}

Result<TokenLogins::Grant> NodeTokens::check(std::string_view user, std::string_view token) {
  COTERIE_TRY(verified, verify(user, token, check_time_));
  return Grant{verified.expires, std::move(verified.key)};
}

void NodeTokens::bind(Client& client, Grant grant) {
  release(client);
  by_expiry_.emplace(grant.expires, client.info().id);
  grants_.emplace(client.info().id, std::move(grant));
  await_expiry();
}

void NodeTokens::release(Client& client) {
  const auto found = grants_.find(client.info().id);
  if (found == grants_.end()) return;
  by_expiry_.erase({found->second.expires, found->first});
  grants_.erase(found);
}

// Timers run before a turn's requests, so none is executed after its token has expired, even if the
// node was held up.
void NodeTokens::await_expiry() {
  world_.cancel(std::exchange(expiry_timer_, 0));
  if (by_expiry_.empty()) return;
  constexpr int64_t day_ms = 86'400'000;  // a token may outlast the range of a Duration
  const Now now = world_.now();
  const int64_t left_ms = std::min(by_expiry_.begin()->first.ms - now.wall.ms, day_ms);
  expiry_timer_ =
      world_.call_at(now.monotonic + milliseconds(left_ms), [this] { close_expired(); });
}

void NodeTokens::close_expired() {
  const WallTime now = world_.now().wall;
  while (!by_expiry_.empty() && by_expiry_.begin()->first <= now)
    close(by_expiry_.begin()->second, "its token has expired");
  await_expiry();
}

// Without a last error: a client would take that for the reply to its next command.
void NodeTokens::close(ClientId id, std::string_view reason) {
  Client& client = *services_->clients().find(id);  // one that leaves is released
  release(client);
  if (audit_ != nullptr) audit_->logged_out(client, reason);
  world_.log(world::LogLevel::debug,
             fmt::format("client {} closed: {}", client.info().remote, reason));
  client.close_at_once();
  client.touch();
}

}  // namespace coterie::server
