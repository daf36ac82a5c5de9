// See connection.h.
#include "coterie/operate/import/connection.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "coterie/client/command.h"

namespace coterie::importer {

using client::Stream;

void Requests::add(Words words) {
  client::append_request(bytes, words);
  ++count;
}

Result<Connection> Connection::open(const client::RedisUrl& url, Duration patience) {
  Connection opened(url.address(), patience);
  Result<Stream> stream = Stream::connect(url, std::min(patience, seconds(5)));
  if (!stream) return std::unexpected(opened.explained(stream.error()));
  opened.connection_ = std::make_unique<client::Connection>(
      url, *std::move(stream), resp::ReplyLimits{.reply_bytes_max = SIZE_MAX / 2});
  const Result<void> done = opened.finish();
  if (done) return opened;
  const bool may_pass = is_temporary(opened.connection_->login().refusal());
  return fail(may_pass ? Fault::io : done.error().fault, done.error().message);
}

Error Connection::explained(const Error& error) const {
  if (error.fault == Fault::corrupt)
    return {Fault::invalid, address_ + " does not speak the protocol of Redis"};
  return {error.fault == Fault::timed_out ? Fault::io : error.fault,
          fmt::format("{}: {}", address_, error.message)};
}

// A large reply may take any time, as long as its bytes keep coming.
Result<void> Connection::finish() {
  while (!connection_->is_ready()) {
    const Result<void> moved = connection_->await(Stream::now() + patience_);
    if (!moved) return std::unexpected(explained(moved.error()));
  }
  return {};
}

Result<void> Connection::send(std::string_view bytes) {
  connection_->send(bytes, 0);
  return finish();
}

Result<std::string_view> Connection::bytes(Duration wait) {
  buffer_.resize(256u << 10);
  if (!unread_.empty()) {
    const size_t count = unread_.copy(buffer_.data(), buffer_.size());
    unread_.erase(0, count);
    return std::string_view(buffer_.data(), count);
  }
  const auto received = connection_->stream().receive(buffer_, Stream::now() + wait);
  if (received || received.error().fault == Fault::timed_out) return received.value_or("");
  return std::unexpected(explained(received.error()));
}

Result<std::string> Connection::line() {
  constexpr size_t line_bytes_max = 64u << 10;
  for (std::string text;;) {
    COTERIE_TRY(received, bytes(patience_));
    if (received.empty()) return fail(Fault::io, address_ + ": no reply in time");
    text += received;
    text.erase(0, text.find_first_not_of("\r\n"));
    if (const size_t end = text.find("\r\n"); end != text.npos) {
      unread_.insert(0, text, end + 2);
      return text.substr(0, end);
    }
    if (text.size() > line_bytes_max) return std::unexpected(explained({Fault::corrupt, ""}));
  }
}

Result<resp::Value> Connection::reply() {
  COTERIE_TRY(replies, ask(Requests{.bytes = {}, .count = 1}));
  return std::move(replies.front());
}

Result<std::vector<resp::Value>> Connection::ask(const Requests& requests) {
  connection_->send(requests.bytes, requests.count);
  COTERIE_CHECK(finish());
  return connection_->take_replies();
}

Result<resp::Value> Connection::ask(std::initializer_list<std::string_view> words) {
  Requests request;
  request.add(words);
  COTERIE_CHECK(send(request.bytes));
  return reply();
}

bool is_temporary(std::string_view error) {
  constexpr std::string_view codes[] = {"ASK",      "BUSY",   "CLUSTERDOWN", "IMPORTGAP",
                                        "LOADING",  "MOVED",  "MASTERDOWN",  "NOMASTERLINK",
                                        "TRYAGAIN", "UNKNOWN"};
  return std::ranges::count(codes, error.substr(0, error.find(' '))) > 0 ||
         client::outcome_of({resp::Value::Kind::error, 0, std::string(error), {}}) ==
             guard::Outcome::failed;
}

InfoFields info_fields(std::string_view text) {
  InfoFields fields;
  while (!text.empty()) {
    const std::string_view one = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(text.size(), one.size() + 1));
    if (const size_t colon = one.find(':'); colon != one.npos)
      fields.emplace(one.substr(0, colon), one.substr(colon + 1));
  }
  return fields;
}

int64_t wall_clock_ms() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
}

void pause_for(Duration duration) {
  std::this_thread::sleep_for(std::chrono::nanoseconds(duration.ns));
}

}  // namespace coterie::importer
