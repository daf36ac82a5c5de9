// See connection.h.
#include "coterie/operate/import/connection.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/command.h"
#include "coterie/client/login.h"

namespace coterie::importer {

using client::Stream;

void append_word(std::string& request, std::string_view word) {
  request += '$';
  request += std::to_string(word.size());
  request += "\r\n";
  request += word;
  request += "\r\n";
}

void Requests::add(Words words) {
  client::append_request(bytes, words);
  ++count;
}

Connection::Connection(Stream stream, std::string address, Duration patience)
    : stream_(std::move(stream)),
      address_(std::move(address)),
      patience_(patience),
      buffer_(256u << 10),
      parser_({.reply_bytes_max = SIZE_MAX / 2}) {}

Result<Connection> Connection::open(const client::RedisUrl& url, Duration patience) {
  Result<Stream> stream = Stream::connect(url, std::min(patience, seconds(5)));
  if (!stream) {
    const Fault fault = stream.error().fault;
    return fail(fault == Fault::timed_out ? Fault::io : fault,
                fmt::format("{}: {}", url.address(), stream.error().message));
  }
  Connection connection(*std::move(stream), url.address(), patience);
  client::Login login(url);
  while (!login.command().empty()) {
    std::string request;
    client::append_request(request, {}, login.command());
    COTERIE_CHECK(connection.send(request));
    COTERIE_TRY(answer, connection.reply());
    login.take(answer);
  }
  if (login.refusal().empty()) return connection;
  return fail(is_temporary(login.refusal()) ? Fault::io : Fault::refused,
              fmt::format("{}: {}", url.address(), readable(login.refusal())));
}

Result<void> Connection::send(std::string_view bytes) {
  const Result<void> sent = stream_.send(bytes, Stream::now() + patience_);
  if (sent) return {};
  return fail(Fault::io, fmt::format("{}: {}", address_, sent.error().message));
}

Result<std::string_view> Connection::bytes(Duration wait) {
  if (!unread_.empty()) {
    const size_t count = unread_.copy(buffer_.data(), buffer_.size());
    unread_.erase(0, count);
    return std::string_view(buffer_.data(), count);
  }
  const Result<std::string_view> received = stream_.receive(buffer_, Stream::now() + wait);
  if (received) return *received;
  if (received.error().fault == Fault::timed_out) return std::string_view();
  return fail(received.error().fault, fmt::format("{}: {}", address_, received.error().message));
}

Result<std::string_view> Connection::receive() {
  COTERIE_TRY(received, bytes(patience_));
  if (!received.empty()) return received;
  return fail(Fault::io, fmt::format("{}: no reply for {} s", address_, patience_.ms() / 1'000));
}

Result<std::string> Connection::line() {
  constexpr size_t line_bytes_max = 64u << 10;
  for (std::string text;;) {
    COTERIE_TRY(received, receive());
    text += received;
    text.erase(0, text.find_first_not_of("\r\n"));
    if (const size_t end = text.find("\r\n"); end != text.npos) {
      unread_.insert(0, text, end + 2);
      return text.substr(0, end);
    }
    if (text.size() > line_bytes_max)
      return fail(Fault::invalid, address_ + " does not speak the protocol of Redis");
  }
}

Result<std::string> Connection::ask_line(std::initializer_list<std::string_view> words) {
  Requests request;
  request.add(words);
  COTERIE_CHECK(send(request.bytes));
  return line();
}

Result<resp::Value> Connection::reply() {
  while (true) {
    Result<std::optional<resp::Value>> next = parser_.next();
    if (!next) return fail(Fault::invalid, address_ + " does not speak the protocol of Redis");
    if (*next) return std::move(**next);
    COTERIE_TRY(received, receive());
    parser_.feed(received);
  }
}

Result<std::vector<resp::Value>> Connection::ask(const Requests& requests) {
  COTERIE_CHECK(send(requests.bytes));
  std::vector<resp::Value> replies;
  replies.reserve(requests.count);
  while (replies.size() < requests.count) {
    COTERIE_TRY(one, reply());
    replies.push_back(std::move(one));
  }
  return replies;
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
