// A Connection to one node that blocks, with a time limit on every wait.
// What failed before anything was sent did not happen; what failed later may
// have, and the error says so.
//
// One thread uses a link at a time.
#pragma once

#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/connection.h"
#include "coterie/client/redis_url.h"
#include "coterie/client/stream.h"
#include "coterie/server/resp/value.h"

namespace coterie::client {

struct LinkTimeouts {
  Duration connect = seconds(2);
  Duration reply = seconds(5);
};

class RedisLink {
 public:
  // Connects, with TLS if the url says so, logs in and selects the database (login.h). Errors as
  // Stream::connect; Fault::refused also when the node does not accept the login or the database.
  static Result<RedisLink> connect(const RedisUrl& url, LinkTimeouts timeouts = {});

  // The reply; an error that the node answered with is a value (Value::is_error), for it is an
  // answer. Fault::io: the link was broken before and nothing was sent. Fault::outcome_unknown: the
  // connection broke, or the time was up, before the reply was there. The link is broken after any
  // failure: connect a new one.
  Result<resp::Value> command(std::span<const std::string_view> words);
  Result<resp::Value> command(std::initializer_list<std::string_view> words) {
    return command(std::span(words.begin(), words.size()));
  }
  // The same for commands that wait at the node, as BLPOP does: at most `patience` for the reply.
  Result<resp::Value> command_within(Duration patience,
                                     std::initializer_list<std::string_view> words);
  // The request alone; its reply is the next that receive() gives. Fault::outcome_unknown as above.
  Result<void> send(std::span<const std::string_view> words);
  Result<void> send(std::initializer_list<std::string_view> words) {
    return send(std::span(words.begin(), words.size()));
  }
  // The next reply or pushed message, for subscribers. Fault::timed_out leaves the link whole.
  Result<resp::Value> receive(Duration patience);

  bool broken() const { return !connection_ || !connection_->stream().is_open(); }
  // The url names a user, but the server has none, and the link is logged in without the name.
  bool user_was_ignored() const { return connection_->login().user_was_ignored(); }
  // The url has a password, but the server asks for none.
  bool password_was_ignored() const { return connection_->login().password_was_ignored(); }

 private:
  RedisLink() = default;
  Result<void> finish(Instant deadline);

  std::unique_ptr<Connection> connection_;
  LinkTimeouts timeouts_;
};

// For a program that sends commands by itself, and follows no MOVED. If `url` names the cluster port of a
// node, this returns it with the ordinary port. Otherwise, and after any failure, it is returned as it is.
RedisUrl at_ordinary_port(RedisUrl url, RedisLink& link_to_it);

}  // namespace coterie::client
