// See http_connection.h. Answers are parsed by Boost.Beast.
#include "coterie/client/http/http_connection.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <fmt/format.h>

namespace coterie::client {

namespace {

constexpr Duration http_connect_patience = seconds(1);
constexpr Duration http_look_interval = milliseconds(100);  // how soon it is noticed that we stop
constexpr std::string_view line_end = "\r\n";

std::unexpected<Error> corrupt(std::string_view what) {
  return fail(Fault::corrupt, fmt::format("this is no HTTP answer: {}", what));
}

}  // namespace

Result<std::optional<HttpAnswer>> parse_http_answer(std::string_view bytes) {
  namespace wire = boost::beast::http;
  wire::response_parser<wire::string_body> parser;
  parser.header_limit(http_head_bytes_max);
  parser.body_limit(http_body_bytes_max);
  for (size_t parsed = 0; !parser.is_done();) {
    if (parsed > http_head_bytes_max + http_body_bytes_max) return corrupt("it is too long");
    // Beast has no limit for the line before a chunk, or for the fields behind the last.
    const std::string_view piece = bytes.substr(parsed, http_head_bytes_max);
    if (piece.empty()) return std::nullopt;
    boost::beast::error_code error;
    const size_t used = parser.put(boost::asio::const_buffer(piece.data(), piece.size()), error);
    if (error && error != wire::error::need_more) return corrupt(error.message());
    if (error && used == 0 && piece.size() < http_head_bytes_max) return std::nullopt;
    if (error && used == 0) return corrupt("a line does not end");
    if (parser.is_header_done() && parser.need_eof())
      return corrupt("it does not say how long it is");
    parsed += used;
  }
  return HttpAnswer{static_cast<int>(parser.get().result_int()), std::move(parser.get().body()),
                    parser.keep_alive()};
}

Result<void> HttpConnection::connect(Duration patience) {
  if (stream_) return {};
  COTERIE_TRY(stream, Stream::connect(server_, patience));
  stream_ = std::move(stream);
  unparsed_.clear();
  return {};
}

Result<void> HttpConnection::send(const HttpRequest& request, Instant deadline) {
  const std::string host = request.host.empty() ? server_.address() : std::string(request.host);
  std::string bytes = fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n{}", request.method, request.path,
                                  host, request.headers);
  if (!request.body.empty()) bytes += fmt::format("Content-Length: {}\r\n", request.body.size());
  return stream_->send(bytes.append(line_end).append(request.body), deadline);
}

Result<void> HttpConnection::read_more(Instant deadline) {
  std::string buffer(Stream::buffer_bytes_min, '\0');
  COTERIE_TRY(bytes, stream_->receive(buffer, deadline));
  unparsed_ += bytes;
  return {};
}

Result<HttpStatus> HttpConnection::receive_status(Instant deadline) {
  while (unparsed_.size() < std::string_view("HTTP/1.1 200").size()) {
    COTERIE_CHECK(read_more(deadline));
  }
  unsigned code = 0;
  const char* const digits_end = unparsed_.data() + 12;
  const bool is_http = unparsed_.starts_with("HTTP/1.") &&
                       std::from_chars(digits_end - 3, digits_end, code).ptr == digits_end;
  return HttpStatus{is_http ? static_cast<int>(code) : 0,
                    unparsed_.substr(0, unparsed_.find_first_of(line_end))};
}

Result<HttpAnswer> HttpConnection::receive(Instant deadline, const Stopping& stopping) {
  while (true) {
    // From its beginning whenever more has come: answers are short.
    COTERIE_TRY(answer, parse_http_answer(unparsed_));
    if (answer) {
      unparsed_.clear();
      if (!answer->keeps_alive) stream_.reset();
      return *std::move(answer);
    }
    if (stopping && stopping()) return fail(Fault::timed_out, "stopped");
    if (Stream::now() >= deadline) return fail(Fault::timed_out, "no answer in time");
    const Result<void> read = read_more(std::min(deadline, Stream::now() + http_look_interval));
    if (!read && read.error().fault != Fault::timed_out) return std::unexpected(read.error());
  }
}

void HttpConnection::drain(Instant deadline) {
  do {
    unparsed_.clear();
  } while (Stream::now() < deadline && read_more(deadline));
  stream_.reset();
}

Result<HttpAnswer> HttpConnection::exchange(const HttpRequest& request, Duration patience,
                                            const Stopping& stopping) {
  const Instant deadline = Stream::now() + patience;
  if (const Result<void> connected = connect(std::min(http_connect_patience, patience)); !connected)
    return fail(Fault::io, fmt::format("{}: {}", server_.address(), connected.error().message));
  const Result<void> sent = send(request, deadline);
  Result<HttpAnswer> answer = sent ? receive(deadline, stopping) : std::unexpected(sent.error());
  if (answer) return answer;
  stream_.reset();
  return fail(Fault::outcome_unknown, answer.error().message);
}

}  // namespace coterie::client
