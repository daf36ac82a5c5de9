// See request_parser.h.
#include "coterie/server/resp/request_parser.h"

#include <algorithm>
#include <charconv>
#include <cstring>

#include <fmt/format.h>

#include "coterie/base/assert.h"

namespace coterie::resp {

namespace {

// A buffer that grew beyond is given back when it is empty
constexpr size_t buffer_bytes_kept = 16u << 10;
constexpr size_t elements_kept = 1'024;    // likewise of the lists of elements
constexpr size_t element_bytes_least = 6;  // "$0\r\n\r\n"
constexpr size_t plain_elements_max = 32;  // room for so many is made before they are seen

template <class T>
void clear(std::vector<T>& elements) {
  elements.clear();
  if (elements.capacity() > elements_kept) std::vector<T>().swap(elements);
}

enum class Line { complete, incomplete, too_long, invalid };

// Reads the rest of a header line that begins at `at`: a decimal number and a line end. The slow
// part of header_number: everything that is not a short plain number with its line end in place.
Line unusual_number(const char*& at, const char* end, size_t line_bytes_max, int64_t& value) {
  const size_t there = std::min(static_cast<size_t>(end - at), line_bytes_max);
  const char* line_end = static_cast<const char*>(std::memchr(at, '\r', there));
  if (line_end == nullptr) return there == line_bytes_max ? Line::too_long : Line::incomplete;
  if (line_end + 1 == end) return Line::incomplete;
  if (line_end[1] != '\n') return Line::invalid;
  const char* digits = *at == '-' ? at + 1 : at;
  const bool leading_zero = digits[0] == '0' && (line_end - digits > 1 || digits != at);
  const auto parsed = std::from_chars(at, line_end, value);
  if (parsed.ec != std::errc{} || parsed.ptr != line_end || leading_zero) return Line::invalid;
  at = line_end + 2;
  return Line::complete;
}

inline bool is_line_end(const char* at) { return std::memcmp(at, "\r\n", 2) == 0; }

// Reads up to nine digits without a leading zero, and a line end. False: `at` has something else.
inline bool plain_number(const char*& at, const char* end, size_t& value) {
  const char* p = at;
  for (value = 0; p < end && p - at < 9 && *p >= '0' && *p <= '9'; ++p)
    value = value * 10 + static_cast<size_t>(*p - '0');
  const bool plain = p - at == 1 || (p > at && *at != '0');
  if (!plain || end - p < 2 || !is_line_end(p)) return false;
  at = p + 2;
  return true;
}

Line header_number(const char*& at, const char* end, size_t line_bytes_max, int64_t& value) {
  size_t number = 0;
  if (!plain_number(at, end, number)) return unusual_number(at, end, line_bytes_max, value);
  value = static_cast<int64_t>(number);
  return Line::complete;
}

}  // namespace

void RequestParser::feed(std::string_view bytes) {
  keep_rest();
  if (buffer_.empty()) {
    window_ = bytes;
    borrowed_ = true;
    return;
  }
  buffer_.append(bytes);
  window_ = buffer_;
}

void RequestParser::keep_rest() {
  if (found_) forget_partial();
  clear(words_);
  unescaped_.reset();
  if (borrowed_) {
    buffer_.assign(window_.substr(start_));
    borrowed_ = false;
  } else if (start_ == buffer_.size()) {
    buffer_.clear();
    if (buffer_.capacity() > buffer_bytes_kept) buffer_.shrink_to_fit();
  } else if (start_ * 2 >= buffer_.size()) {
    buffer_.erase(0, start_);
  } else {
    window_ = buffer_;
    return;
  }
  scanned_ -= start_;
  start_ = 0;
  window_ = buffer_;
}

void RequestParser::trim() {
  if (buffer_.capacity() <= std::max(buffer_.size() * 2, buffer_bytes_kept)) return;
  buffer_.shrink_to_fit();
  window_ = buffer_;
}

// The request is parsed again from its start.
void RequestParser::forget_partial() {
  found_ = false;
  scanned_ = start_;
  elements_left_ = 0;
  bulk_bytes_ = -1;
  marks_.clear();
}

RequestParser::Outcome RequestParser::malformed(std::string text) {
  error_ = "Protocol error: " + text;
  forget_partial();
  words_.clear();
  return Outcome::malformed;
}

RequestParser::Outcome RequestParser::next() {
  if (found_) return Outcome::complete;
  if (!error_.empty()) return Outcome::malformed;
  if (scanned_ == start_ && authenticated_ && take_plain_array()) return Outcome::complete;
  words_.clear();
  while (start_ < window_.size()) {
    const Outcome outcome = window_[start_] == '*' ? next_array() : next_inline();
    if (outcome != Outcome::complete) return outcome;
    if (!words_.empty()) {
      found_ = true;
      return outcome;
    }
    start_ = scanned_;  // an empty request
  }
  return Outcome::incomplete;
}

void RequestParser::consume() {
  COTERIE_ASSERT(found_);
  found_ = false;
  start_ = scanned_;
  clear(marks_);
}

// The usual request, in one pass: a short array that is all there and within the limits. False:
// only words_ has changed, and next_array() finds out what it is.
bool RequestParser::take_plain_array() {
  const char* at = window_.data() + start_;
  const char* const end = at + std::min(waiting_bytes(), limits_.request_bytes_max);
  size_t count = 0;
  if (at == end || *at++ != '*' || !plain_number(at, end, count)) return false;
  if (count == 0 || count > plain_elements_max) return false;
  words_.resize(count);
  for (std::string_view& word : words_) {
    size_t size = 0;
    if (at == end || *at++ != '$' || !plain_number(at, end, size)) return false;
    if (size > limits_.bulk_bytes_max || size + 2 > static_cast<size_t>(end - at)) return false;
    if (!is_line_end(at + size)) return false;
    word = {at, size};
    at += size + 2;
  }
  scanned_ = static_cast<size_t>(at - window_.data());
  found_ = true;
  return true;
}

RequestParser::Outcome RequestParser::next_array() {
  const char* const request = window_.data() + start_;
  const char* const end = window_.data() + window_.size();
  const char* at = window_.data() + scanned_;
  if (at == request) {
    int64_t count = 0;
    ++at;
    switch (header_number(at, end, limits_.inline_bytes_max, count)) {
      case Line::complete:
        break;
      case Line::incomplete:
        return Outcome::incomplete;
      case Line::too_long:
        return malformed("too big mbulk count string");
      case Line::invalid:
        return malformed("invalid multibulk length");
    }
    if (count > static_cast<int64_t>(limits_.request_bytes_max / element_bytes_least)) {
      return malformed(fmt::format("invalid multibulk length: a request has at most {} bytes",
                                   limits_.request_bytes_max));
    }
    if (!authenticated_ && count > static_cast<int64_t>(limits_.unauthenticated_elements_max)) {
      lacks_login_ = true;
      return malformed("unauthenticated multibulk length");
    }
    elements_left_ = count > 0 ? static_cast<uint32_t>(count) : 0;
  }
  while (elements_left_ > 0) {
    const Outcome outcome = next_element(at, end);
    scanned_ = static_cast<size_t>(at - window_.data());
    if (outcome != Outcome::complete) return outcome;
  }
  scanned_ = static_cast<size_t>(at - window_.data());
  words_.reserve(marks_.size());
  for (const Mark& mark : marks_) words_.emplace_back(request + mark.offset, mark.size_bytes);
  return Outcome::complete;
}

// Reads one bulk string, as far as it is there. `at` is moved past what was read.
RequestParser::Outcome RequestParser::next_element(const char*& at, const char* end) {
  const char* const request = window_.data() + start_;
  if (bulk_bytes_ < 0) {
    if (at == end) return Outcome::incomplete;
    if (*at != '$') return malformed(std::string("expected '$', got '") + *at + "'");
    const char* number = at + 1;
    int64_t size = 0;
    const Line line = header_number(number, end, limits_.inline_bytes_max, size);
    if (line == Line::incomplete) return Outcome::incomplete;
    if (line == Line::too_long) return malformed("too big bulk count string");
    if (line == Line::invalid || size < 0) return malformed("invalid bulk length");
    if (!authenticated_ && size > static_cast<int64_t>(limits_.unauthenticated_bulk_bytes_max)) {
      lacks_login_ = true;
      return malformed("unauthenticated bulk length");
    }
    if (size > static_cast<int64_t>(limits_.bulk_bytes_max)) {
      return malformed(fmt::format("invalid bulk length: a string has at most {} bytes",
                                   limits_.bulk_bytes_max));
    }
    if (static_cast<size_t>(number - request) + static_cast<size_t>(size) + 2 >
        limits_.request_bytes_max) {
      return malformed(
          fmt::format("too big request: it has at most {} bytes", limits_.request_bytes_max));
    }
    bulk_bytes_ = size;
    at = number;
  }
  if (end - at < bulk_bytes_ + 2) return Outcome::incomplete;
  const char* after = at + bulk_bytes_;
  if (after[0] != '\r' || after[1] != '\n')
    return malformed("expected a line end after a bulk string");
  marks_.push_back({static_cast<uint32_t>(at - request), static_cast<uint32_t>(bulk_bytes_)});
  at = after + 2;
  bulk_bytes_ = -1;
  --elements_left_;
  return Outcome::complete;
}

RequestParser::Outcome RequestParser::next_inline() {
  const char* const request = window_.data() + start_;
  const size_t there = std::min(window_.size() - start_, limits_.inline_bytes_max);
  const char* line_end = static_cast<const char*>(std::memchr(request, '\n', there));
  if (line_end == nullptr) {
    return there == limits_.inline_bytes_max ? malformed("too big inline request")
                                             : Outcome::incomplete;
  }
  scanned_ = static_cast<size_t>(line_end + 1 - window_.data());
  std::string_view line(request, static_cast<size_t>(line_end - request));
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (!unescaped_) unescaped_.emplace();
  if (!split_words(line, words_, *unescaped_)) return malformed("unbalanced quotes in request");
  return Outcome::complete;
}

}  // namespace coterie::resp
