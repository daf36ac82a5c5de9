// See reply.h.
#include "coterie/base/reply.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <string>

namespace coterie {

namespace {
constexpr std::string_view line_end = "\r\n";

template <class T>
void append_number(PayloadBuilder& out, T value) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, value);
  out.append({digits, static_cast<size_t>(end.ptr - digits)});
}

char* put(char* place, std::string_view bytes) {
  return std::copy(bytes.begin(), bytes.end(), place);
}

// Appends a line with a number, and `more` bytes behind it that the caller fills. All at once, so
// that the slab does not grow again behind a large string.
inline char* append_line(PayloadBuilder& out, std::string_view type, uint64_t number,
                         size_t more = 0) {
  size_t digits = 1;
  for (uint64_t rest = number; rest >= 10; rest /= 10) ++digits;
  char* place = put(out.extend(type.size() + digits + line_end.size() + more), type);
  for (size_t i = digits; i > 0; number /= 10) place[--i] = static_cast<char>('0' + number % 10);
  return put(place + digits, line_end);
}
}  // namespace

bool ReplyBuilder::copy_or_drop(size_t bytes) {
  out_.append(std::exchange(shared_, {}).view());
  if (fits(bytes)) return true;
  drop();
  return false;
}

void ReplyBuilder::drop() {
  if (dropped_++ > 0) return;
  shared_ = {};
  deferred_.clear();
  out_.take();
  out_.append("-ERR the reply is too large: more than ");
  append_number(out_, bytes_max_);
  out_.append(" bytes. The command has been carried out: ask for less at a time\r\n");
}

void ReplyBuilder::header(char type, uint64_t count) {
  if (has_room(0)) append_line(out_, {&type, 1}, count);
}

void ReplyBuilder::simple(std::string_view text) {
  if (!has_room(text.size())) return;
  char* place = out_.extend(1 + text.size() + line_end.size());
  put(put(put(place, "+"), text), line_end);
}

void ReplyBuilder::error(std::string_view code_and_text) {
  if (!has_room(code_and_text.size())) return;
  out_.push('-');
  char* place = out_.extend(code_and_text.size());
  for (char c : code_and_text) *place++ = (c == '\r' || c == '\n') ? ' ' : c;
  out_.append(line_end);
}

void ReplyBuilder::integer(int64_t value) {
  if (value >= 0) return header(':', static_cast<uint64_t>(value));
  if (has_room(0)) append_line(out_, ":-", 0 - static_cast<uint64_t>(value));
}

void ReplyBuilder::bulk(std::string_view bytes) {
  if (!has_room(bytes.size())) return;
  char* place = append_line(out_, "$", bytes.size(), bytes.size() + line_end.size());
  if (bytes.size() <= copied_bytes_max_) {
    put(place, bytes);
  } else {
    deferred_.push_back({out_.size() - line_end.size() - bytes.size(), bytes});
  }
  put(place + bytes.size(), line_end);
}

void ReplyBuilder::bulk_of_pieces(std::span<const std::string_view> pieces) {
  size_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  char* place = bulk_to_fill(size);
  if (place == nullptr) return;
  for (const std::string_view piece : pieces) place = put(place, piece);
}

char* ReplyBuilder::bulk_to_fill(size_t size) {
  if (!has_room(size)) return nullptr;
  char* place = append_line(out_, "$", size, size + line_end.size());
  put(place + size, line_end);
  return place;
}

void ReplyBuilder::copy_deferred(size_t bytes_max) {
  auto& [offset, bytes] = deferred_.back();
  const std::string_view piece = bytes.substr(0, bytes_max);
  out_.overwrite(offset, piece);
  offset += piece.size();
  bytes.remove_prefix(piece.size());
  if (bytes.empty()) deferred_.pop_back();
}

void ReplyBuilder::null() { raw("_\r\n"); }
void ReplyBuilder::null_array() { raw("*-1\r\n"); }
void ReplyBuilder::array(size_t elements) { header('*', elements); }
void ReplyBuilder::map(size_t pairs) { header('%', pairs); }
void ReplyBuilder::set(size_t members) { header('~', members); }
void ReplyBuilder::push(size_t elements) { header('>', elements); }
void ReplyBuilder::pairs(size_t count) { header('&', count); }
void ReplyBuilder::pair() { raw("^\r\n"); }
void ReplyBuilder::boolean(bool value) { raw(value ? "#t\r\n" : "#f\r\n"); }
void ReplyBuilder::raw(std::string_view canonical) {
  if (has_room(canonical.size())) out_.append(canonical);
}

void ReplyBuilder::share(Reply canonical) {
  if (size() > 0 || !fits(canonical.size())) return raw(canonical.view());
  shared_ = std::move(canonical);
}

void ReplyBuilder::append(const ReplyBuilder& part) {
  if (part.too_large()) {
    drop();
  } else {
    raw(part.view());
  }
}

void ReplyBuilder::real(double value) {
  if (!has_room(0)) return;
  char text[32];
  out_.push(',');
  out_.append({text, print_double(value, text)});
  out_.append(line_end);
}

Reply reply_ok() {
  static const std::string_view ok = "+OK\r\n";
  return Payload::copy_of(ok);
}

Reply reply_error(std::string_view code_and_text) {
  ReplyBuilder out(code_and_text.size() + 3);
  out.error(code_and_text);
  return out.take();
}

Reply reply_integer(int64_t value) {
  ReplyBuilder out(24);
  out.integer(value);
  return out.take();
}

namespace {

// The shortest digits of a number, which is 0.d1d2d3... * 10^point.
struct Decimal {
  char digits[20];
  int count = 0;
  int point = 0;
};

Decimal shortest_decimal(double magnitude) {
  char text[32];
  const auto end =
      std::to_chars(text, text + sizeof text, magnitude, std::chars_format::scientific);
  Decimal decimal;
  const char* at = text;
  for (; *at != 'e'; ++at) {
    if (*at != '.') decimal.digits[decimal.count++] = *at;
  }
  ++at;
  if (*at == '+') ++at;
  std::from_chars(at, end.ptr, decimal.point);
  ++decimal.point;
  return decimal;
}

}  // namespace

size_t print_double(double value, char* out) {
  if (std::isnan(value)) {
    std::memcpy(out, "nan", 3);
    return 3;
  }
  char* at = out;
  if (std::signbit(value)) *at++ = '-';
  const auto done = [&](std::string_view text) {
    std::memcpy(at, text.data(), text.size());
    return static_cast<size_t>(at - out) + text.size();
  };
  if (std::isinf(value)) return done("inf");
  const double magnitude = std::fabs(value);
  // Redis takes the way of integers as far as a conversion is safe.
  if (magnitude <= 0x1p62 && magnitude == std::floor(magnitude)) {
    return static_cast<size_t>(std::to_chars(at, out + 32, static_cast<int64_t>(magnitude)).ptr -
                               out);
  }
  const Decimal decimal = shortest_decimal(magnitude);
  const std::string_view digits(decimal.digits, static_cast<size_t>(decimal.count));
  const int behind = decimal.count - decimal.point;  // digits behind the point
  const int exponent = decimal.point - 1;
  if (behind > 0 && (behind < 7 || std::abs(exponent) < 4)) {
    const auto before = static_cast<size_t>(std::max(decimal.point, 0));
    const std::string zeros(static_cast<size_t>(std::max(-decimal.point, 0)), '0');
    const std::string whole(before == 0 ? "0" : digits.substr(0, before));
    return done(whole + "." + zeros + std::string(digits.substr(before)));
  }
  *at++ = digits[0];
  if (digits.size() > 1) *at++ = '.';
  at = std::copy(digits.begin() + 1, digits.end(), at);
  *at++ = 'e';
  *at++ = exponent < 0 ? '-' : '+';
  return static_cast<size_t>(std::to_chars(at, out + 32, std::abs(exponent)).ptr - out);
}

}  // namespace coterie
