// See connection.h.
#include "coterie/client/connection.h"

#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "coterie/base/text/readable.h"

namespace coterie::client {

namespace {

// A machine that has restarted, or a firewall that has forgotten the connection, says nothing until
// something is sent.
void keep_alive(int socket) {
  const int on = 1, interval_seconds = 5, probes = 3;
  setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &interval_seconds, sizeof interval_seconds);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof interval_seconds);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

}  // namespace

Connection::Connection(const RedisUrl& url, std::optional<tls::Context> context,
                       Duration dial_timeout)
    : dialer_(std::in_place, url, std::move(context)), dial_timeout_(dial_timeout), login_(url) {}

Connection::Connection(const RedisUrl& url, Stream stream, const resp::ReplyLimits& limits)
    : stream_(std::move(stream)), login_(url), parser_(limits) {
  send_login();
}

// A child process may have a copy of the socket. A blocked command must end all the same, or it would
// take an element that nobody reads.
Connection::~Connection() {
  if (stream_ && !is_answered()) ::shutdown(stream_->socket(), SHUT_RDWR);
}

Result<bool> Connection::dial(Instant now) {
  COTERIE_TRY(stream, dialer_->advance());
  if (!stream) {
    if (now >= dial_until_) return std::unexpected(dialer_->timed_out());
    if (!dialer_->is_resolving()) dial_until_ = std::min(dial_until_, now + dial_timeout_);
    return false;
  }
  stream_ = std::move(stream);
  dialer_.reset();
  keep_alive(stream_->socket());
  send_login();
  return true;
}

void Connection::send_login() {
  if (login_.command().empty()) return;
  login_bytes_.clear();
  append_request(login_bytes_, {}, login_.command());
  send(login_bytes_, 1);
}

Result<bool> Connection::advance(Instant now) {
  if (dialer_) return dial(now);
  COTERIE_TRY(moved, move_bytes());
  if (login_.command().empty() || !is_answered()) return moved;
  const resp::Value reply = std::move(take_replies().front());
  login_.take(reply);
  if (outcome_of(reply) == guard::Outcome::failed) return fail(Fault::io, readable(reply.text));
  if (login_.command().empty() && !login_.refusal().empty())
    return fail(Fault::refused, readable(login_.refusal()));
  send_login();
  return true;
}

Result<void> Connection::await(Instant deadline) {
  while (true) {
    COTERIE_TRY(moved, advance(Stream::now()));
    if (moved || is_ready()) return {};
    if (!wait_for(awaited(), deadline))
      return fail(Fault::timed_out,
                  unsent_.empty() ? "no reply in time" : "the node takes no more requests");
  }
}

Result<bool> Connection::move_bytes() {
  size_t sent = 0;
  if (!unsent_.empty()) {
    // A node that refuses a request may close before it has read it. Its reason is still there to read.
    const Result<size_t> count = stream_->send_some(unsent_);
    if (!count && expected_ == 0) return std::unexpected(count.error());
    sent = count ? *count : unsent_.size();
    unsent_.remove_prefix(sent);
    if (count && unsent_.empty()) return true;
  }
  COTERIE_TRY(has_all, read_replies());
  if (has_all) return sent > 0;
  char buffer[Stream::buffer_bytes_min];
  COTERIE_TRY(received, stream_->receive_some(buffer));
  parser_.feed({buffer, received});
  COTERIE_CHECK(read_replies());
  return sent + received > 0;
}

// From the bytes that have been received. True: all are there.
Result<bool> Connection::read_replies() {
  while (replies_.size() < expected_) {
    COTERIE_TRY(reply, parser_.next());
    if (!reply) return false;
    replies_.push_back(*std::move(reply));
    // An argument is too long, for instance. The node reads no further, so this answers the rest too.
    if (is_error_with(replies_.back(), "ERR Protocol error")) {
      replies_.resize(expected_, resp::Value(replies_.back()));
      unsent_ = {};
      is_out_of_step_ = true;
    }
  }
  return true;
}

pollfd Connection::awaited() const {
  if (dialer_) return dialer_->awaited();
  const int events = (unsent_.empty() ? 0 : POLLOUT) | (replies_.size() < expected_ ? POLLIN : 0);
  return {.fd = stream_->socket(), .events = static_cast<int16_t>(events), .revents = 0};
}

void Connection::send(std::string_view bytes, size_t replies) {
  unsent_ = bytes;
  expected_ = replies;
  replies_.clear();
}

std::vector<resp::Value> Connection::take_replies() {
  expected_ = 0;
  return std::exchange(replies_, {});
}

bool Connection::is_usable() {
  char buffer[Stream::buffer_bytes_min];
  return !is_out_of_step_ && parser_.waiting_bytes() == 0 &&
         stream_->receive_some(buffer).value_or(1) == 0;
}

}  // namespace coterie::client
