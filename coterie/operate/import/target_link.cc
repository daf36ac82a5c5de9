// See target_link.h.
#include "coterie/operate/import/target_link.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/operate/failover/attempts.h"

namespace coterie::importer {

namespace {

// A node answers CLUSTERDOWN after ten seconds unless it is configured otherwise.
constexpr Duration reply_patience_max = seconds(20);
// A password and its file are not changed at the same instant.
constexpr Duration refusal_patience = seconds(3);
constexpr Duration members_interval = seconds(5);

}  // namespace

TargetLink::TargetLink(const Options& options)
    : options_(options),
      router_({.urls = options.target, .seed = client::random_bits()}, client::now()) {}

Result<void> TargetLink::connect() {
  const Result<void> opened = failover::try_nodes(
      router_, {.kind = client::CallKind::ask, .retry_until = client::now()},
      {client::now, pause_for}, [this](client::RouteId route) { return open(route); });
  if (opened) return {};
  return fail(opened.error().fault, "the target " + opened.error().message);
}

Result<void> TargetLink::open(client::RouteId route) {
  route_ = route;
  foreign_.erase(route);
  COTERIE_TRY(opened, Connection::open(router_.url(route),
                                       std::min(options_.patience, reply_patience_max)));
  connection_.emplace(std::move(opened));
  COTERIE_CHECK(check_cluster());
  // An earlier version answers with an error, and lets everybody read.
  COTERIE_CHECK(connection_->ask({"COTERIE", "IMPORT", "READ"}));
  return learn_members();
}

// Returns an objection. Empty: they have been sent.
Result<std::string> TargetLink::repeat_unanswered() {
  for (const Unanswered& one : unanswered_) {
    if (!one.to_repeating) continue;
    COTERIE_TRY(objection, one.to_repeating(std::bind_front(&TargetLink::ask_directly, this)));
    if (!objection.empty()) return objection;
  }
  for (const Unanswered& one : unanswered_) COTERIE_CHECK(connection_->send(one.requests.bytes));
  return std::string();
}

Result<resp::Value> TargetLink::ask_directly(std::initializer_list<std::string_view> words) {
  COTERIE_TRY(reply, connection_->ask(words));
  if (reply.is_error() && is_temporary(reply.text)) return fail(Fault::io, readable(reply.text));
  return reply;
}

Result<void> TargetLink::check_cluster() {
  COTERIE_TRY(info, connection_->ask({"INFO", "coterie"}));
  if (info.is_error() && !cluster_.empty()) {
    return fail(is_temporary(info.text) ? Fault::io : Fault::refused,
                fmt::format("{}: {}", connection_->address(), readable(info.text)));
  }
  return check_id(info_fields(info.text)["cluster"], cluster_);
}

// The router would move on to a cluster that has taken a given address, as after a restore.
Result<void> TargetLink::check_id(const std::string& found, std::string& known) {
  if (known.empty()) known = found;
  if (found == known) return {};
  if (found.empty()) return fail(Fault::io, connection_->address() + " is in no cluster");
  foreign_.insert(route_);
  return fail(Fault::io, connection_->address() + " belongs to another cluster now");
}

// A user who may not ask for the members depends on the given nodes.
Result<void> TargetLink::learn_members() {
  learn_at_ = client::after(members_interval);
  while (survey_ != Survey::none && knows_route()) {
    const bool by_status = survey_ == Survey::status;
    COTERIE_TRY(reply, by_status ? connection_->ask({"COTERIE", "STATUS"})
                                 : connection_->ask({"CLUSTER", "NODES"}));
    if (reply.is_error() && reply.text.starts_with("NOPERM")) {
      survey_ = by_status ? Survey::cluster_nodes : Survey::none;
      continue;
    }
    const Result<client::NodeView> view =
        by_status ? client::parse_view(reply.text) : client::parse_cluster_nodes(reply.text);
    if (!view) break;
    COTERIE_CHECK(check_id(view->cluster, surveyed_cluster_));
    router_.learn(route_, *view, client::now());
    break;
  }
  return {};
}

// The router forgets the address of a node that has been removed.
bool TargetLink::knows_route() const { return std::ranges::count(router_.routes(), route_) > 0; }

// An import may outlast all the members that it knew at first.
void TargetLink::send(Requests requests, Objection to_repeating) {
  const bool learns = connection_ && unanswered_.empty() && client::now() >= learn_at_;
  if (learns && !learn_members()) connection_.reset();
  if (connection_ && !connection_->send(requests.bytes)) connection_.reset();
  unanswered_.push_back({std::move(requests), std::move(to_repeating)});
}

Result<std::vector<resp::Value>> TargetLink::read_oldest() {
  if (!connection_) return fail(Fault::io, "the connection is closed");
  std::vector<resp::Value> replies;
  replies.reserve(unanswered_.front().requests.count);
  while (replies.size() < unanswered_.front().requests.count) {
    COTERIE_TRY(reply, connection_->reply());
    if (reply.is_error() && is_temporary(reply.text)) return fail(Fault::io, readable(reply.text));
    replies.push_back(std::move(reply));
  }
  unanswered_.pop_front();
  return replies;
}

Result<std::vector<resp::Value>> TargetLink::receive() {
  const Instant deadline = client::after(options_.patience);
  Result<std::vector<resp::Value>> replies = read_oldest();
  if (replies) return replies;
  options_.say(
      fmt::format("the target does not answer ({}): trying again", replies.error().message));
  if (knows_route()) router_.probed(route_, client::Router::Health::silent, client::now());
  return fail_over(deadline);
}

Result<std::vector<resp::Value>> TargetLink::fail_over(Instant deadline) {
  const Instant refusals_count_from =
      client::after(std::min(refusal_patience, options_.patience / 2));
  const auto is_gone = [this] {
    return std::ranges::all_of(router_.routes(),
                               [this](client::RouteId one) { return foreign_.contains(one); });
  };
  Result<std::vector<resp::Value>> replies;
  const auto repeat_at = [&](client::RouteId route) -> Result<void> {
    COTERIE_CHECK(open(route));
    COTERIE_TRY(objection, repeat_unanswered());
    if (!objection.empty()) {  // no other node is tried
      replies = fail(Fault::refused, objection);
      return {};
    }
    COTERIE_TRY(oldest, read_oldest());
    replies = std::move(oldest);
    return {};
  };
  const auto attempt = [&](client::RouteId route) -> Result<void> {
    const Result<void> repeated = repeat_at(route);
    if (repeated) return {};
    connection_.reset();
    Error error = repeated.error();
    if (client::now() < refusals_count_from) error.fault = Fault::io;
    if (is_gone())
      error = {Fault::refused,
               error.message + ". To import into that cluster, run the import again"};
    return std::unexpected(error);
  };
  const Result<void> done =
      failover::try_nodes(router_, {.kind = client::CallKind::write, .deadline = deadline},
                          {client::now, pause_for}, attempt);
  if (done) return replies;
  connection_.reset();
  if (done.error().fault == Fault::refused)
    return fail(Fault::refused, "the target " + done.error().message);
  return fail(Fault::outcome_unknown,
              fmt::format("the target does not answer ({}). When it is back, run the import again: "
                          "it resumes",
                          done.error().message));
}

}  // namespace coterie::importer
