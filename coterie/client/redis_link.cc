// See redis_link.h.
#include "coterie/client/redis_link.h"

#include <optional>
#include <utility>

#include <fmt/format.h>

#include "coterie/client/login.h"

namespace coterie::client {

Result<RedisLink> RedisLink::connect(const RedisUrl& url, LinkTimeouts timeouts) {
  const auto failure = [&](Fault fault, const std::string& why) {
    return fail(fault, fmt::format("{}: {}", url.address(), why));
  };
  Result<Stream> stream = Stream::connect(url, timeouts.connect);
  if (!stream) return failure(stream.error().fault, stream.error().message);
  RedisLink link(*std::move(stream), timeouts);
  Login login(url);
  while (!login.command().empty()) {
    const Command& words = login.command();
    COTERIE_CHECK(link.send(std::vector<std::string_view>(words.begin(), words.end())));
    const Result<resp::Value> reply = link.receive(timeouts.reply);
    if (!reply && !login.refusal().empty()) break;
    // TLS refuses a client's certificate only after the handshake.
    if (!reply && reply.error().fault == Fault::refused)
      return failure(Fault::refused, reply.error().message);
    if (!reply) return fail(Fault::outcome_unknown, reply.error().message);
    login.take(*reply);
  }
  if (!login.refusal().empty()) return failure(Fault::refused, login.refusal());
  link.user_was_ignored_ = login.user_was_ignored();
  link.password_was_ignored_ = login.password_was_ignored();
  return link;
}

Result<void> RedisLink::send(std::span<const std::string_view> words) {
  if (broken()) return fail(Fault::io, "the connection is closed");
  std::string bytes;
  append_request(bytes, words);
  if (const Result<void> sent = stream_.send(bytes, Stream::now() + timeouts_.reply); !sent) {
    stream_.close();
    return fail(Fault::outcome_unknown, sent.error().message);
  }
  return {};
}

Result<resp::Value> RedisLink::command(std::span<const std::string_view> words) {
  const Instant deadline = Stream::now() + timeouts_.reply;
  COTERIE_CHECK(send(words));
  Result<resp::Value> reply = receive(deadline - Stream::now());
  if (!reply) {
    stream_.close();  // a late reply would be taken for that of the next command
    return fail(Fault::outcome_unknown, reply.error().message);
  }
  return reply;
}

Result<resp::Value> RedisLink::command_within(Duration patience,
                                              std::initializer_list<std::string_view> words) {
  const Duration usual = std::exchange(timeouts_.reply, patience);
  Result<resp::Value> reply = command(words);
  timeouts_.reply = usual;
  return reply;
}

Result<resp::Value> RedisLink::receive(Duration patience) {
  if (broken()) return fail(Fault::io, "the connection is closed");
  const Instant deadline = Stream::now() + patience;
  char buffer[Stream::buffer_bytes_min];
  while (true) {
    Result<std::optional<resp::Value>> next = parser_.next();
    if (!next) {
      stream_.close();
      return std::unexpected(next.error());
    }
    if (*next) return std::move(**next);
    const Result<std::string_view> bytes = stream_.receive(buffer, deadline);
    if (!bytes) {
      if (bytes.error().fault != Fault::timed_out) stream_.close();
      return std::unexpected(bytes.error());
    }
    parser_.feed(*bytes);
  }
}

}  // namespace coterie::client
