// See browsing_job.h.
#include "coterie/server/serve/console/browsing_job.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::server {

namespace browse = monitor::browse;

BrowsingJob::BrowsingJob(world::Timers& timers, Hub& hub, size_t& running, Order order)
    : timers_(timers), hub_(hub), running_(running), order_(std::move(order)) {
  ++running_;
}

BrowsingJob::~BrowsingJob() { end(); }

void BrowsingJob::start(std::function<void(const http::HttpReply&)> done) {
  done_ = std::move(done);
  heard_at_ = world::monotonic_now();
  give_up_ = heard_at_ + time_max;
  // At once, while the users are still those against which the credentials were checked.
  if (const std::string error = connect(); !error.empty()) reader_.feed("-" + error + "\r\n");
  watch_time();
  touch();
}

// Returns the error if the login is refused. A connection that is turned away has its error as output.
std::string BrowsingJob::connect() {
  connection_ = hub_.accept(order_.remote, *this);
  if (connection_->closed()) return {};
  ClientInfo& info = connection_->info();
  info.name = "key-browser";
  info.no_touch = true;
  info.only_groups = &order_.only_groups;
  if (order_.db != 0) {
    is_selecting_ = true;
    send({{{"SELECT", std::to_string(order_.db)}}});
  }
  return hub_.logins().log_in(*connection_, order_.account, LoginMethod::password);
}

// The connection may be in the middle of a call, so the work is left to a timer.
void BrowsingJob::touch() {
  if (turn_timer_ != 0 || has_ended_) return;
  turn_timer_ = timers_.at(world::monotonic_now(), [this] {
    turn_timer_ = 0;
    turn();
  });
}

void BrowsingJob::turn() {
  if (read_output()) touch();
  if (const std::optional<http::HttpReply> reply = advance()) return finish(*reply);
  if (input_sent_ == input_.size() || !connection_->wants_input()) return;
  const std::string_view piece = std::string_view(input_).substr(
      input_sent_, std::min(input_bytes_per_turn, connection_->input_bytes_wanted()));
  input_sent_ += piece.size();
  connection_->on_bytes(piece);
  touch();
}

// Whether there was any. A very large reply comes in slices, one a turn.
bool BrowsingJob::read_output() {
  const std::vector<Payload> pieces = std::exchange(connection_->output(), {});
  if (pieces.empty()) return false;
  for (const Payload& piece : pieces) reader_.feed(piece.view());
  heard_at_ = world::monotonic_now();
  connection_->on_sent();
  return true;
}

// Returns the reply when there is nothing more to ask.
std::optional<http::HttpReply> BrowsingJob::advance() {
  for (const browse::CutReply& reply : reader_.replies()) {
    if (reply.kind == browse::CutReply::Kind::error) return browse::reply_to_error(reply.text);
  }
  // A connection whose login has become void could go on as the default user.
  const ClientInfo& info = connection_->info();
  if (connection_->closed() || !info.authenticated || info.caller.user != order_.account->id)
    return browse::refusal_reply(503, "the node has ended this login: try again");
  while (reader_.replies().size() == replies_expected_) {
    browse::Replies replies = std::exchange(reader_.replies(), {});
    if (std::exchange(is_selecting_, false)) replies.clear();
    browse::Step step = order_.query->next(replies, *this);
    if (step.reply) return std::move(step.reply);
    send(step);
  }
  return {};
}

void BrowsingJob::send(const browse::Step& step) {
  input_.clear();
  input_sent_ = 0;
  for (const browse::Command& command : step.commands) {
    fmt::format_to(std::back_inserter(input_), "*{}\r\n", command.size());
    for (const std::string& word : command)
      fmt::format_to(std::back_inserter(input_), "${}\r\n{}\r\n", word.size(), word);
  }
  reader_.keep(step.keep);
  replies_expected_ = step.commands.size();
}

bool BrowsingJob::may_read(std::string_view key) const {
  return may_hear_of(connection_->info(), key);
}

bool BrowsingJob::may_read_every_key() const { return may_hear_of_all_keys(connection_->info()); }

bool BrowsingJob::may_run(const browse::Command& command) const {
  const state::Account* account = connection_->info().account.get();
  if (account == nullptr || account->unrestricted()) return true;
  const std::vector<std::string_view> words(command.begin(), command.end());
  const state::CommandDefinition* definition = hub_.commands().find(words);
  return definition != nullptr && !denial_of(hub_, *account, *definition, words);
}

void BrowsingJob::watch_time() {
  const Instant now = world::monotonic_now();
  const bool is_held_back = is_throttled(connection_->info());
  if (is_held_back) heard_at_ = now;
  if (now >= give_up_ || now - heard_at_ >= silence_max) {
    return finish(browse::refusal_reply(
        504, is_held_back ? "a rate limit holds this user's commands back"
                          : "the keys do not answer: their nodes are busy, or have no majority"));
  }
  watch_timer_ = timers_.at(now + seconds(1), [this] { watch_time(); });
}

void BrowsingJob::finish(const http::HttpReply& reply) {
  end();
  done_(reply);
}

void BrowsingJob::end() {
  if (std::exchange(has_ended_, true)) return;
  timers_.cancel(turn_timer_);
  timers_.cancel(watch_timer_);
  if (connection_ != nullptr) connection_->on_disconnect();
  connection_ = nullptr;
  --running_;
}

}  // namespace coterie::server
