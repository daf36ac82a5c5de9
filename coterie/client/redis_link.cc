// See redis_link.h.
#include "coterie/client/redis_link.h"

#include <charconv>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace coterie::client {

Result<RedisLink> RedisLink::connect(const RedisUrl& url, LinkTimeouts timeouts) {
  const auto failure = [&](Fault fault, const std::string& why) {
    return fail(fault, fmt::format("{}: {}", url.address(), why));
  };
  Result<Stream> stream = Stream::connect(url, timeouts.connect);
  if (!stream) return failure(stream.error().fault, stream.error().message);
  RedisLink link;
  link.connection_ = std::make_unique<Connection>(url, *std::move(stream));
  link.timeouts_ = timeouts;
  const Result<void> done = link.finish(Stream::now() + timeouts.reply);
  if (done) return link;
  const std::string& refusal = link.connection_->login().refusal();
  if (!refusal.empty()) return failure(Fault::refused, refusal);
  // TLS refuses a client's certificate only after the handshake.
  if (done.error().fault == Fault::refused) return failure(Fault::refused, done.error().message);
  return fail(Fault::outcome_unknown, done.error().message);
}

Result<void> RedisLink::finish(Instant deadline) {
  while (!connection_->is_ready()) COTERIE_CHECK(connection_->await(deadline));
  return {};
}

Result<void> RedisLink::send(std::span<const std::string_view> words) {
  if (broken()) return fail(Fault::io, "the connection is closed");
  std::string bytes;
  append_request(bytes, words);
  connection_->send(bytes, 0);
  if (const Result<void> sent = finish(Stream::now() + timeouts_.reply); !sent) {
    connection_->stream().close();
    return fail(Fault::outcome_unknown, sent.error().message);
  }
  return {};
}

Result<resp::Value> RedisLink::command(std::span<const std::string_view> words) {
  const Instant deadline = Stream::now() + timeouts_.reply;
  COTERIE_CHECK(send(words));
  Result<resp::Value> reply = receive(deadline - Stream::now());
  if (!reply) {
    connection_->stream().close();  // a late reply would be taken for that of the next command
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
  connection_->send({}, 1);
  const Result<void> done = finish(Stream::now() + patience);
  std::vector<resp::Value> replies = connection_->take_replies();
  if (done) return std::move(replies.front());
  if (done.error().fault != Fault::timed_out) connection_->stream().close();
  return std::unexpected(done.error());
}

RedisUrl at_ordinary_port(RedisUrl url, RedisLink& link_to_it) {
  constexpr std::string_view field = "\ntcp_port:";
  const Result<resp::Value> info = link_to_it.command({"INFO", "server"});
  if (!info || !info->text.contains("\nat_cluster_port:1") || !info->text.contains(field))
    return url;
  const std::string_view rest =
      std::string_view(info->text).substr(info->text.find(field) + field.size());
  std::from_chars(rest.data(), rest.data() + rest.size(), url.port);
  return url;
}

}  // namespace coterie::client
