// See live_cluster.h.
#include "coterie/operate/undo/live_cluster.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/connection.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::undo {

namespace {

constexpr Duration reply_patience = seconds(15);  // longer than a node waits for a majority
constexpr Duration pause_before_retry = milliseconds(100);

std::string pattern_of(std::string_view prefix) {
  std::string pattern;
  for (const char c : prefix) {
    if (std::string_view("*?[]\\").contains(c)) pattern += '\\';
    pattern += c;
  }
  return pattern + '*';
}

std::unexpected<Error> strange_reply(std::string_view command) {
  return fail(Fault::refused, fmt::format("its reply to {} is not that of Coterie", command));
}

}  // namespace

LiveCluster::LiveCluster(backup::Source& source, uint8_t db, Duration patience)
    : source_(source),
      db_(db),
      patience_(patience),
      router_({.urls = source.urls()}, source.now()) {}

Result<void> LiveCluster::retry(const std::function<Result<void>()>& attempt) {
  for (Instant deadline = Instant::never();; source_.wait(pause_before_retry)) {
    Result<void> done = link_ != nullptr ? Result<void>() : connect();
    if (done) done = attempt();
    if (done) return {};
    link_.reset();  // replies may be under way, and keys be watched
    deadline = std::min(deadline, source_.now() + patience_);
    if (done.error().fault == Fault::timed_out && source_.now() < deadline && !source_.stopping() &&
        (was_connected_ || turn_ < router_.routes().size()))
      continue;
    if (!done.error().message.contains(address_))
      done.error().message = fmt::format("{}: {}", address_, done.error().message);
    return done;
  }
}

Result<void> LiveCluster::connect() {
  const std::vector<client::RouteId> routes = router_.routes();
  const client::RouteId route = routes[turn_++ % routes.size()];
  address_ = router_.url(route).address();
  auto link = source_.connect(router_.url(route));
  if (!link) {
    // A node that is starting refuses logins too.
    const bool is_final = !was_connected_ && link.error().fault == Fault::refused;
    return fail(is_final ? Fault::refused : Fault::timed_out, link.error().message);
  }
  link_ = *std::move(link);
  COTERIE_TRY(status, ask_if_allowed({"COTERIE", "STATUS"}));
  if (const auto view = client::parse_view(status.text); view && !status.is_null()) {
    if (!cluster_.empty() && view->cluster != cluster_)
      return fail(Fault::timed_out, "it is a node of another cluster");
    cluster_ = view->cluster;
    router_.learn(route, *view, source_.now());
    if (view->role == "witness" || cluster_.empty())
      return fail(Fault::timed_out, "it serves no clients");
  }
  if (db_ != 0) COTERIE_CHECK(ask({"SELECT", std::to_string(db_)}));
  was_connected_ = true;
  return {};
}

Error LiveCluster::error_in(const resp::Value& reply) {
  return {importer::is_temporary(reply.text) ? Fault::timed_out : Fault::refused,
          readable(reply.text, 400)};
}

Result<void> LiveCluster::send(std::span<const std::string_view> words) {
  const Result<void> sent = link_->send(words);
  return sent ? sent : fail(Fault::timed_out, sent.error().message);
}

Result<resp::Value> LiveCluster::receive_any() {
  Result<resp::Value> reply = link_->receive(reply_patience);
  if (!reply && reply.error().fault != Fault::refused) reply.error().fault = Fault::timed_out;
  return reply;
}

Result<resp::Value> LiveCluster::receive() {
  COTERIE_TRY(reply, receive_any());
  if (reply.is_error()) return std::unexpected(error_in(reply));
  return reply;
}

Result<resp::Value> LiveCluster::ask(std::initializer_list<std::string_view> words) {
  COTERIE_CHECK(send(words));
  return receive();
}

Result<void> LiveCluster::run(std::initializer_list<std::string_view> words) {
  COTERIE_CHECK(ask(words));
  return {};
}

// Null: the user lacks the permission.
Result<resp::Value> LiveCluster::ask_if_allowed(std::initializer_list<std::string_view> words) {
  Result<resp::Value> reply = ask(words);
  if (!reply && reply.error().message.starts_with("NOPERM")) return resp::Value();
  return reply;
}

Result<LiveCluster::Identity> LiveCluster::identify() {
  Identity identity;
  COTERIE_CHECK(retry([&]() -> Result<void> {
    COTERIE_TRY(role, ask_if_allowed({"COTERIE", "IMPORT", "STATUS"}));
    identity = {cluster_, role.find("standby-owner") != nullptr};
    if (const resp::Value* promotion = role.find("promotion"))
      identity.former_primary = state::Promotion::parse(promotion->text).primary;
    return {};
  }));
  return identity;
}

// A cursor means the same at every node.
Result<Names> LiveCluster::scan(const Selection& selection) {
  if (selection.is_one_key) return Names{selection.prefix};
  Names names;
  const std::string pattern = pattern_of(selection.prefix);
  std::string cursor = "0";
  do {
    COTERIE_CHECK(retry([&]() -> Result<void> {
      COTERIE_TRY(reply, ask({"SCAN", cursor, "MATCH", pattern, "COUNT", "2000"}));
      if (reply.elements.size() != 2) return strange_reply("SCAN");
      for (resp::Value& name : reply.elements[1].elements) {
        if (selection.has(name.text)) names.insert(std::move(name.text));
      }
      cursor = reply.elements[0].text;
      return {};
    }));
  } while (cursor != "0");
  return names;
}

Result<Names> LiveCluster::feeds() {
  Names names;
  COTERIE_CHECK(retry([&]() -> Result<void> {
    COTERIE_TRY(reply, ask_if_allowed({"FEED", "LIST"}));
    for (const resp::Value& name : reply.elements) names.insert(name.text);
    return {};
  }));
  return names;
}

Result<int64_t> LiveCluster::receive_time() {
  COTERIE_TRY(time, receive());
  if (time.elements.size() != 2) return strange_reply("TIME");
  const int64_t seconds = state::parse_integer(time.elements[0].text).value_or(-1);
  const int64_t microseconds = state::parse_integer(time.elements[1].text).value_or(-1);
  if (seconds < 0 || seconds > INT64_MAX / 2'000 || microseconds < 0) return strange_reply("TIME");
  return seconds * 1'000 + microseconds / 1'000;
}

Result<LiveCluster::Seen> LiveCluster::read(std::span<const std::string_view> keys, bool watches) {
  std::vector<std::string_view> words{"WATCH"};
  words.insert(words.end(), keys.begin(), keys.end());
  if (watches) COTERIE_CHECK(send(words));
  words[0] = "EXISTS";
  COTERIE_CHECK(send(words));
  COTERIE_CHECK(send({"TIME"}));
  if (watches) COTERIE_CHECK(receive());
  COTERIE_TRY(existing, receive());
  COTERIE_TRY(early_ms, receive_time());
  Seen seen{std::vector<Fingerprint>(keys.size()), early_ms};
  if (existing.integer == 0) return seen;

  for (const std::string_view key : keys) {
    COTERIE_CHECK(send({"PEXPIRETIME", key}));
    COTERIE_CHECK(send({"DUMP", key}));
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    COTERIE_TRY(deadline, receive());
    const int64_t deadline_ms = deadline.integer < 0 ? state::no_deadline : deadline.integer;
    COTERIE_CHECK(receive_dump(deadline_ms, seen.keys[i]));
  }
  COTERIE_CHECK(send({"TIME"}));
  COTERIE_TRY(now_ms, receive_time());
  seen.now_ms = now_ms;
  return seen;
}

// The fingerprint is unknown if the value is too large for a reply, or is damaged.
Result<void> LiveCluster::receive_dump(int64_t deadline_ms, Fingerprint& key) {
  COTERIE_TRY(dump, receive_any());
  if (dump.is_error() && !dump.text.starts_with("ERR")) return std::unexpected(error_in(dump));
  key = dump.is_error()  ? Fingerprint::unknown()
        : dump.is_null() ? Fingerprint()
                         : Fingerprint::of_dump(dump.text, deadline_ms);
  state::reclaim_all();  // there is no event loop that would free a large value
  return {};
}

Result<void> Transaction::add(std::span<const std::string_view> words) {
  if (commands_++ == 0) COTERIE_CHECK(cluster_.send({"MULTI"}));
  return cluster_.send(words);
}

Result<resp::Value> Transaction::execute() {
  COTERIE_CHECK(cluster_.send({"EXEC"}));
  for (size_t i = 0; i <= commands_; ++i) COTERIE_CHECK(cluster_.receive());
  COTERIE_TRY(replies, cluster_.receive());
  for (const resp::Value& reply : replies.elements) {
    if (reply.is_error()) return std::unexpected(LiveCluster::error_in(reply));
  }
  return replies;
}

}  // namespace coterie::undo
