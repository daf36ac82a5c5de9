// See key_browser.h.
#include "coterie/server/serve/console/key_browser.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/monitor/key_contents.h"
#include "coterie/server/monitor/key_listing.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::server {

namespace browse = monitor::browse;

namespace {

constexpr std::string_view browser_session_path = "/console/keys/session.json";
constexpr std::string_view browser_scan_path = "/console/keys/scan.json";
constexpr std::string_view browser_value_path = "/console/keys/value.json";

}  // namespace

KeyBrowser::KeyBrowser(world::Timers& timers, Hub& hub, HttpLogins& logins,
                       const ServeOptions& options, const http::HttpLimits& limits)
    : timers_(timers),
      hub_(hub),
      logins_(logins),
      options_(options),
      jobs_max_(std::clamp<size_t>(limits.connections_max / 2, 1, 8)) {}

std::optional<http::HttpReply> KeyBrowser::page(const http::HttpRequest& request) {
  if (request.path != browser_session_path && request.path != browser_scan_path &&
      request.path != browser_value_path)
    return {};
  if (auto refusal = refusal_of_request(request)) return refusal;
  HttpLogins::Visitor visitor = admitted_visitor(request);
  if (visitor.refusal) return std::move(visitor.refusal);
  if (request.path == browser_session_path) return session(visitor);
  Result<BrowsingJob::Order> order = order_of(request);
  if (!order) return browse::refusal_reply(400, order.error().message);
  if (auto refusal = refusal_of_key(request, *visitor.account)) return refusal;
  if (jobs_ >= jobs_max_)
    return browse::refusal_reply(503, "too many requests for keys are under way: try again");
  order->account = std::move(visitor.account);
  return http::HttpReply{
      .job = std::make_shared<BrowsingJob>(timers_, hub_, jobs_, *std::move(order))};
}

// All this comes before the login, so that no browser asks for a password that it should not send.
std::optional<http::HttpReply> KeyBrowser::refusal_of_request(
    const http::HttpRequest& request) const {
  using browse::refusal_reply;
  if (options_.key_browser == KeyBrowserAccess::no)
    return refusal_reply(404, "the key browser is off: start the node with --key-browser");
  if (request.method != "GET" && request.method != "HEAD")
    return refusal_reply(405, "only GET and HEAD");
  // A browser adds its user's credentials also to the requests that a foreign page causes.
  if (!request.is_from_script)
    return refusal_reply(403, "this request needs the header X-Requested-With");
  if (options_.tls_port != nullptr && !request.tls)
    return refusal_reply(403, "this node shows keys only over TLS: use https://");
  if (options_.key_browser == KeyBrowserAccess::local &&
      (!HttpLogins::is_local(request) || request.is_forwarded)) {
    return refusal_reply(403,
                         "with --key-browser local, only a browser on the node's machine may see "
                         "keys, at localhost or 127.0.0.1 and without a proxy");
  }
  return {};
}

// It has either a refusal or an account.
HttpLogins::Visitor KeyBrowser::admitted_visitor(const http::HttpRequest& request) {
  const bool is_local = options_.key_browser == KeyBrowserAccess::local;
  HttpLogins::Visitor visitor;
  if (is_local) visitor = logins_.visitor(request);
  if (visitor.refusal) return visitor;
  if (hub_.logins().guards_start())
    return {browse::refusal_reply(503, "this node does not know the users yet: try again")};
  // The default user without a login must be able to list keys, or the browser would never ask.
  if (visitor.user.empty() && !visitor.may_see_key_names)
    visitor = logins_.logged_in_visitor(request);
  if (visitor.refusal || (visitor.account != nullptr && (visitor.has_secret || is_local)))
    return visitor;
  http::HttpReply refusal = logins_.unauthorized(
      "a user without a password may see keys only with --key-browser local: log in as a user "
      "that has one");
  return {std::move(refusal)};
}

// The sizes of the databases would tell of keys that the user may not read.
http::HttpReply KeyBrowser::session(const HttpLogins::Visitor& visitor) const {
  const state::Account& account = *visitor.account;
  const bool reads_all = state::acl::allows_every_key(account.rules, state::acl::Access::read);
  std::vector<uint64_t> sizes;
  const std::string_view info[] = {"info", "keyspace"};
  if (reads_all && !denial_of(hub_, account, *hub_.commands().find(info[0]), info)) {
    for (const node::NodeStatus::Database& database : hub_.view().status().databases)
      sizes.push_back(database.keys);
  }
  return browse::json_reply(fmt::format(
      R"({{"node":{},"user":{},"hasLoggedIn":{},"readsAll":{},"databases":{},"sizes":[{}]}})",
      hub_.node(), json_quoted(readable(account.name)), !visitor.user.empty(), reads_all,
      state::databases, fmt::join(sizes, ",")));
}

// It has no account yet.
Result<BrowsingJob::Order> KeyBrowser::order_of(const http::HttpRequest& request) const {
  COTERIE_TRY(values, http::parse_query(request.query));
  COTERIE_TRY(db, browse::number_parameter(values, "db", state::databases - 1));
  std::vector<GroupId> answering;
  std::vector<uint64_t> missing;
  const node::Shards* shards = hub_.administration().shards();
  if (const state::ShardMap* map = shards != nullptr ? shards->map() : nullptr) {
    for (const state::GroupRecord& group : map->groups) {
      if (group.slots.empty() || shards->group_status(group.id).leader) {
        answering.push_back(group.id);
      } else {
        missing.push_back(group.id.value);
      }
    }
    // Slots may be moving to a group that is newer than this map.
    if (missing.empty()) answering.clear();
  }
  COTERIE_TRY(query, request.path == browser_scan_path
                         ? browse::key_listing(values, std::move(missing))
                         : browse::key_contents(values));
  return BrowsingJob::Order{.query = std::move(query),
                            .account = nullptr,
                            .remote = std::string(request.remote),
                            .db = db,
                            .only_groups = std::move(answering)};
}

// TYPE and the commands for lengths would also answer a user who may only write the key.
std::optional<http::HttpReply> KeyBrowser::refusal_of_key(const http::HttpRequest& request,
                                                          const state::Account& account) const {
  if (request.path != browser_value_path) return {};
  const std::string key = http::parse_query(request.query).value_or(http::QueryValues())["key"];
  if (state::acl::allows_key(account.rules, key, state::acl::Access::read)) return {};
  logins_.record_denied_key(request, account.name, key);
  return browse::refusal_reply(403, "this user may not read this key");
}

}  // namespace coterie::server
