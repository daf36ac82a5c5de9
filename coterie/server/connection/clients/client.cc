// See client.h.
#include "coterie/server/connection/clients/client.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/logins.h"
#include "coterie/server/connection/clients/recorder.h"
#include "coterie/server/connection/clients/services.h"
#include "coterie/server/connection/clients/tenants.h"
#include "coterie/server/connection/clients/tracking.h"

namespace coterie::server {

Client::Client(Services& services, ClientInfo info, StreamHost& host)
    : services_(services),
      info_(std::move(info)),
      parser_(services.limits().request),
      host_(host),
      watches_(services.watched_keys()) {
  parser_.set_authenticated(info_.authenticated);
}

Client::~Client() { COTERIE_ASSERT(disconnected_); }

void Client::leave() {
  if (disconnected_) return;
  disconnected_ = true;
  if (Audit* audit = services_.settings().audit) audit->left(*this);
  pipeline_.withdraw_all();
  if (info_.reads_backup) services_.durability().end_backup(info_.id);
  services_.logins().log_out(*this);
  services_.tracking().stop(*this);
  subscriptions_.abandon();
  watches_.clear();
  services_.recorder().set_monitor(info_, false);
  transaction_.end();
  Clients& clients = services_.clients();
  clients.input().update(info_.id, std::exchange(accounted_bytes_, 0), 0, false);
  clients.account_memory(std::exchange(accounted_memory_, 0), 0);
  services_.counters().output_bytes += outbox_.total_bytes();
  services_.other_nodes().forget(info_.id);
  services_.failovers().forget(info_.id);
  services_.bounded_reads().forget(*this);
  services_.tenants().left(*this);
  clients.remove(info_.id);
  ending_ = closed_ = true;
}

void Client::set_authenticated(bool authenticated) {
  info_.authenticated = authenticated;
  parser_.set_authenticated(authenticated);
}

bool Client::wants_input() const {
  if (ending_ || closed_ || end_of_input_ || services_.scheduler().overloaded()) return false;
  // What it waits for may be done by its own client, once all that follows here is written.
  if (pipeline_.blocked()) return true;
  if (info_.throttled) return false;
  const size_t waiting_bytes = parser_.waiting_bytes();
  if (!services_.clients().input().may_read(info_.id, waiting_bytes)) return false;
  return !input_waits_ || waiting_bytes < services_.limits().held_input_bytes_max;
}

// What waits behind a BLPOP is in memory_bytes() instead: it may have to wait for long.
void Client::account_input() {
  const size_t bytes = pipeline_.blocked() ? 0 : parser_.waiting_bytes();
  services_.clients().input().update(info_.id, std::exchange(accounted_bytes_, bytes), bytes,
                                     !input_waits_ && !ending_);
}

void Client::give_up_request() {
  if (closed_ || ending_) return;
  services_.warn(
      fmt::format("client {} closed: the rest of its request did not come in time, while the "
                  "incomplete requests of all clients take {} bytes; the limit is {} bytes",
                  info_.remote, services_.clients().input().total_bytes(),
                  services_.limits().input.total_bytes_max));
  ++services_.counters().input_limit_closed;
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
  if (closed_) return;
  outbox_.push_bytes(message);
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
  if (input_waits_ && !ending_) services_.scheduler().schedule(*this);
}

void Client::flush() {
  pipeline_.flush();
  check_output();
}

void Client::finish() {
  if (ending_ && !pipeline_.waiting() && !outbox_.withholds()) closed_ = true;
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
  const size_t bytes = cut_off_ || disconnected_ ? 0 : memory_bytes();
  services_.clients().account_memory(std::exchange(accounted_memory_, bytes), bytes);
}

void Client::check_output() {
  account_memory();
  const ConnectionLimits& limits = services_.limits();
  const bool subscriber = subscriptions_.any() || info_.monitor;
  const size_t bound = subscriber ? limits.output_bytes_subscribed_max : limits.output_bytes_max;
  const size_t bytes = output_bytes();
  if (closed_ || bytes <= bound) return;
  COTERIE_COVERAGE_MARK("a client that does not read its replies is closed");
  close_for(fmt::format("it has not read {} bytes of {}; the limit is {} bytes", bytes,
                        subscriber ? "messages and replies" : "replies", bound));
}

void Client::close_for(const std::string& reason) {
  ++services_.counters().output_limit_closed;
  services_.warn(fmt::format("client {} closed: {}", info_.remote, reason));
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
