// See client.h.
#include "coterie/server/connection/clients/client.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/rdb_transfer.h"

namespace coterie::server {

Client::Client(const Pipeline::Shared& shared, Clients& clients, WatchedKeys& watched_keys,
               ClientInfo info, StreamHost& host)
    : PipelineOwner(std::move(info)),
      parser_(shared.context.limits().request),
      pipeline_(shared, *this, *this, outbox_),

      clients_(clients),
      host_(host),
      watches_(watched_keys) {
  parser_.set_authenticated(info_.authenticated);
}

Client::~Client() { COTERIE_ASSERT(disconnected_); }

void Client::release_memory() {
  watches_.clear();
  transaction_.end();
  clients_.input().update(info_.id, std::exchange(accounted_bytes_, 0), 0, false);
  clients_.output().update(std::exchange(accounted_share_, {}), {});
  clients_.output().waiting().erase(info_.id);
}

void Client::set_authenticated(bool authenticated) {
  info_.authenticated = authenticated;
  parser_.set_authenticated(authenticated);
}

// What waits behind a BLPOP is in memory_bytes() instead: it may have to wait for long.
void Client::account_input() {
  const size_t bytes = pipeline_.blocked() ? 0 : parser_.waiting_bytes();
  clients_.input().update(info_.id, std::exchange(accounted_bytes_, bytes), bytes,
                          !input_waits() && !ending_);
}

void Client::give_up_request() {
  if (closed_ || ending_) return;
  context().warn(fmt::format(
      "client {} closed: the rest of its request did not come in time, while the "
      "incomplete requests of all clients take {} bytes; the limit is {} bytes",
      info_.remote, clients_.input().total_bytes(), context().limits().input.total_bytes_max));
  ++counters().input_limit_closed;
  pipeline_.answer(reply_error(request_late_error));
  ending_ = true;
  account_input();
  flush();
  finish();
  host_.touch();
}

void Client::push(const Reply& message) {
  COTERIE_ASSERT(!pipeline_.waiting());
  if (!closed_) outbox_.push(message, info_.protocol);
}

void Client::deliver(const Payload& message) {
  if (closed_ || (ending_ && !info_.authenticated)) return;  // its login was revoked
  outbox_.push_bytes(message);
  check_output();
  host_.touch();
}

void Client::stop_awaiting_reply() {
  outbox_.stop_awaiting_reply();
  check_output();
  host_.touch();
}

bool Client::release_output(uint64_t up_to) {
  outbox_.release(up_to);
  end_answers();
  return !outbox_.withholds();
}

void Client::on_answer(uint64_t sequence, Reply reply) {
  if (pipeline_.take_answer(sequence, std::move(reply))) end_answers();
}

void Client::end_answers() {
  flush();
  finish();
  host_.touch();
  answered_at_ = clients_.output().now();
  if ((input_waits() && !ending_) || pipeline_.has_recalled() || has_asked_too_much())
    resume_next_turn();
}

void Client::flush() {
  pipeline_.flush();
  check_output();
}

void Client::finish() {
  if (ending_ && !pipeline_.waiting() && !outbox_.withholds() &&
      (info_.rdb_transfer == nullptr || !info_.rdb_transfer->has_pauses()))
    closed_ = true;
}

size_t Client::memory_bytes() const {
  return output_bytes() + transaction_.bytes() + watches_.bytes() + subscriptions_.bytes() +
         (pipeline_.blocked() ? parser_.waiting_bytes() : 0);
}

size_t Client::total_bytes() const {
  return sizeof(Client) + parser_.buffer_bytes() + output_bytes() + transaction_.bytes() +
         watches_.bytes() + subscriptions_.bytes();
}

void Client::account_memory() {
  OutputBudget::Share share;
  if (!cut_off_ && !disconnected_) {
    // What goes beyond the window is recalled.
    const uint64_t most =
        std::max<uint64_t>(context().limits().output.window_bytes, pipeline_.usual_reply_bytes());
    share = {memory_bytes(), std::min(pipeline_.expected_bytes(), most)};
  }
  clients_.output().update(std::exchange(accounted_share_, share), share);
  if (!std::exchange(had_unread_, outbox_.size_bytes() > 0 || host_.unsent_bytes() > 0))
    read_at_ = clients_.output().now();
}

void Client::note_reading() {
  read_at_ = clients_.output().now();
  account_memory();
  if (!clients_.output().waiting().empty()) context().want_turn();
}

Backlog Client::backlog() const {
  // A subscriber may never catch up, and must still be able to unsubscribe.
  const bool listens = subscriptions_.any() || info_.monitor;
  return {.unread_bytes = listens ? 0 : outbox_.size_bytes() + host_.unsent_bytes(),
          .expected_bytes = pipeline_.expected_bytes(),
          .usual_reply_bytes = pipeline_.usual_reply_bytes(),
          .read_at = read_at_,
          .cannot_write = !may_hold_more_input()};
}

bool Client::may_hold_more_input() const {
  const size_t bytes = parser_.waiting_bytes();
  return clients_.input().may_read(info_.id, bytes) &&
         (bytes < context().limits().held_input_bytes_max || clients_.input().has_spare_room());
}

bool Client::has_asked_too_much() const {
  return clients_.output().tight() && !closed_ &&
         pipeline_.expected_bytes() >
             context().limits().output.window_bytes * 2 + pipeline_.usual_reply_bytes();
}

void Client::recall_commands() {
  if (closed_) return;
  pipeline_.recall();
  if (!pipeline_.has_recalled()) return;
  // They are asked again a few at a time, until their replies turn out to be small.
  pipeline_.assume_replies_of(
      std::max<uint64_t>(pipeline_.usual_reply_bytes(), context().limits().output.free_bytes));
  account_memory();
  clients_.output().waiting().insert(info_.id);
}

void Client::check_output() {
  account_memory();
  const ConnectionLimits& limits = context().limits();
  const bool subscriber = subscriptions_.any() || info_.monitor;
  const size_t bound = subscriber ? limits.output_bytes_subscribed_max : limits.output_bytes_max;
  const size_t bytes = output_bytes();
  if (closed_ || bytes <= bound) return;
  COTERIE_COVERAGE_MARK("a client that does not read its replies is closed");
  close_for(fmt::format("it has not read {} bytes of {}; the limit is {} bytes", bytes,
                        subscriber ? "messages and replies" : "replies", bound));
}

void Client::close_for(const std::string& reason) {
  ++counters().output_limit_closed;
  context().warn(fmt::format("client {} closed: {}", info_.remote, reason));
  close_at_once();
  host_.touch();
}

void Client::close_at_once() {
  outbox_.clear();
  ending_ = closed_ = cut_off_ = true;
  account_memory();
}

void Client::close_when_sent() {
  ending_ = true;
  finish();
  host_.touch();
}

}  // namespace coterie::server
