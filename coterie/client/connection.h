// The client's side of RESP. It dials, logs in, and then carries one batch of requests at a time. Only
// await() blocks, so one thread can wait for several nodes at once. One thread uses it at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/dialer.h"
#include "coterie/client/login.h"

namespace coterie::client {

class Connection {
 public:
  // The node must accept the connection within `dial_timeout` of its name being resolved.
  Connection(const RedisUrl& url, std::optional<tls::Context> context, Duration dial_timeout);
  // For a caller that has dialled itself.
  Connection(const RedisUrl& url, Stream stream, const resp::ReplyLimits& limits = {});
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Moves whatever bytes can be moved, and says whether there were any. Fault::refused: the login or
  // a certificate is not accepted. After an error the connection is of no further use.
  Result<bool> advance(Instant now);
  // advance(), until bytes have moved or it is ready. After Fault::timed_out it can be used further.
  Result<void> await(Instant deadline);
  // What to wait for before the next advance(), and for how long at most.
  pollfd awaited() const;
  Instant timeout_at() const { return dialer_ ? dial_until_ : Instant::never(); }
  bool is_dialling() const { return dialer_.has_value(); }

  // It is logged in, and all replies have arrived.
  bool is_ready() const { return !dialer_ && login_.command().empty() && is_answered(); }
  // `bytes` must stay valid until the connection is ready again. Replies beyond `replies` are kept for
  // the next batch, which may have no bytes. REQUIRES: it is logged in, and has sent all earlier bytes
  void send(std::string_view bytes, size_t replies);
  std::vector<resp::Value> take_replies();
  // For a connection that has been idle: false if the node has closed it, or has sent something.
  bool is_usable();
  const Login& login() const { return login_; }
  Stream& stream() { return *stream_; }  // REQUIRES: !is_dialling()

  // Whether its node has been asked who it is, and has accepted a MULTI.
  bool is_identified = false, takes_transactions = false;

 private:
  bool is_answered() const { return unsent_.empty() && replies_.size() == expected_; }
  Result<bool> dial(Instant now);
  Result<bool> move_bytes();
  Result<bool> read_replies();
  void send_login();

  std::optional<Dialer> dialer_;
  Duration dial_timeout_;
  Instant dial_until_ = Instant::never();
  std::optional<Stream> stream_;
  Login login_;
  std::string login_bytes_;
  std::string_view unsent_;
  size_t expected_ = 0;
  bool is_out_of_step_ = false;  // the node has stopped reading requests
  resp::ReplyParser parser_;
  std::vector<resp::Value> replies_;
};

}  // namespace coterie::client
