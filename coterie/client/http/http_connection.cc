// See http_connection.h. RFC 9112.
#include "coterie/client/http/http_connection.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include <fmt/format.h>

namespace coterie::client {

namespace {

constexpr Duration http_connect_patience = seconds(1);
constexpr Duration http_look_interval = milliseconds(100);  // how soon it is noticed that we stop
constexpr std::string_view line_end = "\r\n";

std::string lower(std::string_view text) {
  std::string result(text);
  std::transform(result.begin(), result.end(), result.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return result;
}

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t')) text.remove_suffix(1);
  return text;
}

bool parse_size(std::string_view text, int base, size_t& size) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size, base);
  return !text.empty() && error == std::errc{} && end == text.data() + text.size();
}

std::unexpected<Error> corrupt(std::string_view what) {
  return fail(Fault::corrupt, fmt::format("this is no HTTP answer: {}", what));
}

}  // namespace

Result<bool> HttpAnswerParser::complete() {
  if (!head_read_) {
    const Result<bool> head = read_head();
    if (!head || !*head) return head;
  }
  if (chunked_) return read_chunks();
  if (bytes_.size() < length_) return false;
  answer_.body = bytes_.substr(0, length_);
  return true;
}

Result<bool> HttpAnswerParser::read_head() {
  const size_t end = bytes_.find("\r\n\r\n");
  if (end == std::string::npos) {
    if (bytes_.size() > head_bytes_max) return corrupt("its head does not end");
    return false;
  }
  std::string_view head = std::string_view(bytes_).substr(0, end);
  const std::string_view first = head.substr(0, head.find(line_end));
  size_t status = 0;
  if (!first.starts_with("HTTP/1.1 ") || !parse_size(first.substr(9, 3), 10, status))
    return corrupt("it begins otherwise");
  answer_.status = static_cast<int>(status);
  bool told = false;
  head.remove_prefix(first.size());
  while (!head.empty()) {
    head.remove_prefix(line_end.size());
    const std::string_view line = head.substr(0, head.find(line_end));
    head.remove_prefix(line.size());
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos) return corrupt("a line of its head has no colon");
    const std::string name = lower(line.substr(0, colon));
    const std::string value = lower(trimmed(line.substr(colon + 1)));
    if (name == "content-length") {
      told = parse_size(value, 10, length_) && length_ <= body_bytes_max;
    } else if (name == "transfer-encoding") {
      told = chunked_ = value == "chunked";
    } else if (name == "connection" && value == "close") {
      keeps_alive_ = false;
    }
  }
  if (!told) return corrupt("it does not say how long it is, or is too long");
  bytes_.erase(0, end + 4);
  head_read_ = true;
  return true;
}

// Each chunk is its size in hexadecimal digits, and its bytes; one of size 0 is the last.
Result<bool> HttpAnswerParser::read_chunks() {
  while (true) {
    const size_t end = bytes_.find(line_end);
    if (end == std::string::npos) {
      if (bytes_.size() > head_bytes_max) return corrupt("the size of a chunk does not end");
      return false;
    }
    size_t size = 0;
    const std::string_view line = std::string_view(bytes_).substr(0, end);
    if (!parse_size(line.substr(0, line.find(';')), 16, size))
      return corrupt("the size of a chunk");
    if (size > body_bytes_max - answer_.body.size()) return corrupt("it is too long");
    const size_t whole = end + line_end.size() + size + line_end.size();
    if (bytes_.size() < whole) return false;
    answer_.body += bytes_.substr(end + line_end.size(), size);
    bytes_.erase(0, whole);
    if (size == 0) return true;
  }
}

Result<void> HttpConnection::connect(Duration patience) {
  if (stream_) return {};
  COTERIE_TRY(stream, Stream::connect(server_, patience));
  stream_ = std::move(stream);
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
  size_t code = 0;
  const bool is_http =
      unparsed_.starts_with("HTTP/1.") && parse_size(unparsed_.substr(9, 3), 10, code);
  return HttpStatus{is_http ? static_cast<int>(code) : 0,
                    unparsed_.substr(0, unparsed_.find_first_of(line_end))};
}

Result<HttpAnswer> HttpConnection::receive(Instant deadline, const Stopping& stopping) {
  HttpAnswerParser parser;
  while (true) {
    parser.feed(std::exchange(unparsed_, {}));
    COTERIE_TRY(complete, parser.complete());
    if (complete) break;
    if (stopping && stopping()) return fail(Fault::timed_out, "stopped");
    if (Stream::now() >= deadline) return fail(Fault::timed_out, "no answer in time");
    const Result<void> read = read_more(std::min(deadline, Stream::now() + http_look_interval));
    if (!read && read.error().fault != Fault::timed_out) return std::unexpected(read.error());
  }
  if (!parser.keeps_alive()) stream_.reset();
  return parser.answer();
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
