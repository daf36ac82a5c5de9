// The bytes of a connection, its turns and its replies. What a command does is in execute.cc. See
// connection.h.
#include "coterie/server/connection/connection.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/errors.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/recorder.h"
#include "coterie/server/connection/tracking.h"

namespace coterie::server {

Connection::Connection(Hub& hub, ClientInfo info, ConnectionHost& host)
    : hub_(hub),
      host_(host),
      info_(std::move(info)),
      parser_(hub.limits().request),
      watches_(hub.watched_keys()) {
  parser_.set_authenticated(info_.authenticated);
}

Connection::~Connection() { COTERIE_ASSERT(disconnected_); }

void Connection::turn_away(std::string_view error) {
  output_.add(reply_error(error), info_.protocol);
  ending_ = closed_ = true;
}

void Connection::on_bytes(std::string_view bytes) {
  COTERIE_ASSERT(!closed_ && !end_of_input_ && !disconnected_);
  hub_.counters().input_bytes += bytes.size();
  info_.last_active = hub_.now().monotonic;
  if (ending_) return;
  parser_.feed(bytes);
  process();
  const size_t bound = hub_.limits().blocked_input_bytes_max;
  if (blocking_ && parser_.waiting_bytes() > bound) {
    COTERIE_COVERAGE_MARK("a client sends too much behind a command that waits");
    ++hub_.counters().input_limit_closed;
    close_for(fmt::format("it has sent {} bytes behind a command that waits; the limit is {} bytes",
                          parser_.waiting_bytes(), bound));
  }
}

void Connection::on_end_of_input() {
  end_of_input_ = true;
  if (blocking_) {
    // Nobody else's element may be given to a client that is about to go.
    COTERIE_COVERAGE_MARK("a client leaves while its command waits");
    const node::Ticket ticket = replies_.back().ticket;
    hub_.forget(ticket);
    hub_.gateway().cancel(ticket);
    replies_.drop_back();
    blocking_ = false;
    ending_ = true;
    flush();
  } else if (!input_waits_ || paused_) {
    ending_ = true;
  }
  finish();
}

bool Connection::wants_input() const {
  if (ending_ || closed_ || end_of_input_ || hub_.overloaded()) return false;
  // What it waits for may be done by its own client, once all that follows here is written.
  if (blocking_) return true;
  const size_t waiting_bytes = parser_.waiting_bytes();
  if (!hub_.input().may_read(info_.id, waiting_bytes)) return false;
  return !input_waits_ || waiting_bytes < hub_.limits().held_input_bytes_max;
}

void Connection::on_disconnect() {
  if (disconnected_) return;
  disconnected_ = true;
  replies_.each_ticket([&](node::Ticket ticket) {
    hub_.forget(ticket);
    hub_.gateway().cancel(ticket);
  });
  replies_.clear();
  hub_.tracking().stop(*this);
  unsubscribe_all();
  watches_.clear();
  hub_.recorder().set_monitor(info_, false);
  transaction_.end();
  hub_.input().update(info_.id, std::exchange(accounted_bytes_, 0), 0, false);
  hub_.account_memory(std::exchange(accounted_memory_, 0), 0);
  hub_.counters().output_bytes += output_.total_bytes();
  hub_.remove(*this);
  ending_ = closed_ = true;
}

void Connection::resume() {
  if (closed_ || ending_) return;
  process();
  host_.touch();
}

// Whether another command may be started, as far as that does not depend on the command.
bool Connection::may_go_on() const {
  const ConnectionLimits& limits = hub_.limits();
  return !barrier_ && !hub_.overloaded() && replies_.size() < limits.unanswered_max &&
         replies_.unanswered_bytes() < limits.unanswered_bytes_max;
}

// What waits behind a BLPOP is in memory_bytes() instead: it may have to wait for long.
void Connection::account_input() {
  const size_t bytes = blocking_ ? 0 : parser_.waiting_bytes();
  hub_.input().update(info_.id, std::exchange(accounted_bytes_, bytes), bytes,
                      !input_waits_ && !ending_);
}

void Connection::give_up_request() {
  if (closed_ || ending_) return;
  hub_.warn(
      fmt::format("client {} closed: the rest of its request did not come in time, while the "
                  "incomplete requests of all clients take {} bytes; the limit is {} bytes",
                  info_.remote, hub_.input().total_bytes(), hub_.limits().input.total_bytes_max));
  ++hub_.counters().input_limit_closed;
  answer(reply_error(request_late_error));
  ending_ = true;
  account_input();
  flush();
  finish();
  host_.touch();
}

// Parses and starts what is there, as far as it may be.
void Connection::process() {
  COTERIE_ASSERT(hub_.undecided_reads().reads.empty());
  size_t commands_left = hub_.limits().commands_per_turn_max;
  input_waits_ = paused_ = false;
  while (!ending_) {
    if (!may_go_on()) {
      input_waits_ = parser_.waiting_bytes() > 0;
      break;
    }
    const auto found = parser_.next();
    if (found == resp::RequestParser::Outcome::incomplete) break;
    if (found == resp::RequestParser::Outcome::malformed) {
      ++hub_.counters().protocol_errors;
      answer(reply_error("ERR " + parser_.error()));
      ending_ = true;
      break;
    }
    if (commands_left-- == 0) {
      COTERIE_COVERAGE_MARK("a pipeline goes on in the next turn");
      input_waits_ = true;
      hub_.schedule(*this);
      break;
    }
    if (execute(parser_.words()) == Outcome::held) {
      input_waits_ = true;
      break;
    }
    command_done();
    hub_.input().completed(info_.id);
    parser_.consume();
  }
  // No write is known to follow, or it is held back until these reads are answered.
  decide_reads(Route::read);
  parser_.keep_rest();
  account_input();
  if (end_of_input_ && (!input_waits_ || paused_)) ending_ = true;
  // What is held back has somebody who will take it up.
  COTERIE_ASSERT(!input_waits_ || !replies_.empty() || hub_.overloaded() || scheduled || paused_ ||
                 withheld_until_ != 0);
  hub_.check_load();
  flush();
  finish();
}

// Returns the sequence number of the reply.
uint64_t Connection::owe_reply(Words args) {
  size_t bytes = 0;
  for (std::string_view word : args) bytes += word.size() + sizeof(uint32_t);
  return replies_.push(bytes, info_.protocol, silent());
}

void Connection::expect(uint64_t sequence, node::Ticket ticket, Route route) {
  replies_.sent(sequence, ticket, route);
  hub_.expect(ticket, *this, sequence);
}

void Connection::decide_reads(Route route) {
  auto& [reads, words] = hub_.undecided_reads();
  if (reads.empty()) return;
  Words rest = words;
  for (const UndecidedReads::Read& read : reads) {
    const Words args = rest.first(read.words_count);
    rest = rest.subspan(read.words_count);
    const node::Ticket ticket = route == Route::log
                                    ? hub_.gateway().write(*read.command, read.db, args)
                                    : hub_.gateway().read(*read.command, read.db, args, read.stale);
    expect(read.sequence, ticket, route);
  }
  reads.clear();
  words.clear();
  constexpr size_t words_kept = 4'096;  // a read of a million keys must not leave its room behind
  if (words.capacity() > words_kept) words.shrink_to_fit();
}

void Connection::on_answer(uint64_t sequence, Reply reply) {
  if (take_answer(sequence, std::move(reply))) end_answers();
}

bool Connection::take_answer(uint64_t sequence, Reply&& reply) {
  PendingReply& pending = replies_.at(sequence);
  if (pending.plan != nullptr) {
    const std::unique_ptr<ReplyPlan> plan = std::move(pending.plan);
    reply = std::visit([&](auto& kind) { return resolve(kind, std::move(reply)); }, *plan);
    if (!hub_.other_nodes().complete({info_.id, sequence}, reply)) return false;
  }
  const size_t bound = hub_.limits().output_bytes_max;
  if (reply.size() > bound) {
    COTERIE_COVERAGE_MARK("a reply larger than may wait for a client");
    reply = reply_error(fmt::format(
        "ERR the reply has {} bytes, and at most {} are sent: ask for less at a time. The command "
        "has been carried out",
        reply.size(), bound));
  }
  if (is_error(reply)) hub_.recorder().count_error(reply.view().substr(1));
  replies_.answered(sequence, std::move(reply));
  output_ready_replies();
  return true;
}

void Connection::end_answers() {
  flush();
  finish();
  host_.touch();
  if (input_waits_ && !ending_) hub_.schedule(*this);
}

void Connection::output_ready_replies() {
  while (PendingReply* reply = replies_.front_ready()) {
    if (!reply->silent && !closed_) output_.add(reply->reply, reply->protocol);
    replies_.pop_front();
    if (info_.tracking) hub_.tracking().replied(info_.id);
  }
}

void Connection::flush() {
  output_ready_replies();
  if (replies_.empty()) {
    if (barrier_) info_.last_active = hub_.now().monotonic;  // it was waiting, not idle
    barrier_ = blocking_ = false;
  }
  check_output();
}

void Connection::finish() {
  if (ending_ && replies_.empty() && withheld_until_ == 0) closed_ = true;
}

size_t Connection::memory_bytes() const {
  return output_bytes() + transaction_.bytes() + watches_.bytes() + subscription_bytes +
         (blocking_ ? parser_.waiting_bytes() : 0);
}

size_t Connection::total_bytes() const {
  return sizeof(Connection) + parser_.buffer_bytes() + output_bytes() + transaction_.bytes() +
         watches_.bytes() + subscription_bytes;
}

void Connection::account_memory() {
  const size_t bytes = cut_off_ || disconnected_ ? 0 : memory_bytes();
  hub_.account_memory(std::exchange(accounted_memory_, bytes), bytes);
}

void Connection::check_output() {
  account_memory();
  const ConnectionLimits& limits = hub_.limits();
  const bool subscriber = subscriptions() > 0 || info_.monitor;
  const size_t bound = subscriber ? limits.output_bytes_subscribed_max : limits.output_bytes_max;
  const size_t bytes = output_bytes();
  if (closed_ || bytes <= bound) return;
  COTERIE_COVERAGE_MARK("a client that does not read its replies is closed");
  close_for(fmt::format("it has not read {} bytes of {}; the limit is {} bytes", bytes,
                        subscriber ? "messages and replies" : "replies", bound));
}

void Connection::close_for(const std::string& reason) {
  ++hub_.counters().output_limit_closed;
  hub_.warn(fmt::format("client {} closed: {}", info_.remote, reason));
  close_at_once();
  host_.touch();
}

void Connection::close_at_once() {
  output_.clear();
  withheld_.clear();
  withheld_bytes_ = 0;
  ending_ = closed_ = cut_off_ = true;
  account_memory();
}

void Connection::close_when_sent() {
  ending_ = true;
  finish();
  host_.touch();
}

void Connection::on_sent() { account_memory(); }

void Connection::deliver(const Payload& message) {
  if (closed_) return;
  withheld_until_ != 0 ? withhold(message) : output_.add_bytes(message);
  check_output();
  host_.touch();
}

void Connection::send(const Reply& reply) {
  if (!silent()) push(reply);
}

void Connection::push(const Reply& message) {
  COTERIE_ASSERT(replies_.empty());
  if (closed_) return;
  if (withheld_until_ != 0) return withhold(resp::convert(message, info_.protocol));
  output_.add(message, info_.protocol);
}

void Connection::withhold(Payload bytes) {
  withheld_bytes_ += bytes.size();
  withheld_.emplace_back(withheld_until_, std::move(bytes));
}

bool Connection::release_output(uint64_t up_to) {
  auto next = withheld_.begin();
  for (; next != withheld_.end() && next->first <= up_to; ++next) {
    withheld_bytes_ -= next->second.size();
    output_.add_bytes(next->second);
  }
  withheld_.erase(withheld_.begin(), next);
  if (withheld_until_ <= up_to) {
    withheld_until_ = 0;
    withheld_.shrink_to_fit();
  }
  end_answers();
  return withheld_until_ == 0;
}

void Connection::answer(Reply reply) {
  if (is_error(reply)) hub_.recorder().count_error(reply.view().substr(1));
  if (replies_.empty()) return send(reply);
  replies_.answered(owe_reply(), std::move(reply));
}

bool Connection::silent() const {
  return info_.replies == ClientInfo::Replies::off ||
         info_.replies == ClientInfo::Replies::skip_this;
}

void Connection::command_done() {
  if (info_.caching_given) hub_.tracking().command_done(*this);
  ++hub_.counters().commands;
  if (info_.replies == ClientInfo::Replies::skip_this) info_.replies = ClientInfo::Replies::on;
  if (info_.replies == ClientInfo::Replies::skip_next)
    info_.replies = ClientInfo::Replies::skip_this;
}

void Connection::set_authenticated(bool authenticated) {
  info_.authenticated = authenticated;
  parser_.set_authenticated(authenticated);
}

void Connection::unsubscribe_all() {
  const auto leave = [this](Subscription kind, Names& names) {
    for (const std::string& name : std::exchange(names, {})) {
      hub_.subscriptions().remove(kind, name, info_.id);
      hub_.subscription_reports().changed(kind, name, disconnected_ ? nullptr : this);
    }
  };
  leave(Subscription::channel, channels_);
  leave(Subscription::pattern, patterns_);
  leave(Subscription::shard_channel, shard_channels_);
  subscription_bytes = 0;
}

}  // namespace coterie::server
