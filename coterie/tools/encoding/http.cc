// See http.h.
#include "coterie/tools/encoding/http.h"

#include <algorithm>
#include <charconv>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::encoding {

namespace {

constexpr std::string_view content_length = "\r\nContent-Length: ", end_of_head = "\r\n\r\n";
constexpr size_t frame_head_size = 9;

// Of HPACK's static table (appendix A), what calls need.
struct StaticEntry {
  size_t index;
  std::string_view name, value;
};
constexpr StaticEntry static_table[] = {{1, ":authority", ""},     {2, ":method", "GET"},
                                        {3, ":method", "POST"},    {4, ":path", "/"},
                                        {6, ":scheme", "http"},    {8, ":status", "200"},
                                        {24, "cache-control", ""}, {31, "content-type", ""}};
constexpr size_t first_dynamic_index = 62, table_size_max = 4096, entry_overhead = 32;

std::string big_endian(uint64_t value, size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; value >>= 8) bytes[--size] = static_cast<char>(value);
  return bytes;
}

uint32_t from_big_endian(std::string_view bytes) {
  uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

// Section 5.1: it begins in the low `bits` of a byte whose others are `pattern`.
std::string hpack_integer(size_t pattern, int bits, size_t value) {
  const size_t full = (size_t{1} << bits) - 1;
  std::string bytes(1, static_cast<char>(pattern | std::min(value, full)));
  if (value < full) return bytes;
  for (value -= full; value >= 0x80; value >>= 7) bytes += static_cast<char>(value | 0x80);
  return bytes + static_cast<char>(value);
}

std::string hpack_string(const std::string& text) {
  return hpack_integer(0, 7, text.size()) + text;
}

}  // namespace

std::string http1_message(std::string_view first_line, const std::vector<Header>& headers,
                          std::string_view body) {
  std::string message(first_line);
  for (const auto& [name, value] : headers)
    message.append("\r\n").append(name).append(": ").append(value);
  if (!body.empty()) message.append(content_length).append(std::to_string(body.size()));
  message.append(end_of_head).append(body);
  return message;
}

std::optional<Http1Message> take_http1_message(std::string_view& stream) {
  const size_t end = stream.find(end_of_head);
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view head = stream.substr(0, end),
                         rest = stream.substr(end + end_of_head.size());
  size_t size = 0;
  if (const size_t at = head.find(content_length); at != std::string_view::npos)
    std::from_chars(head.data() + at + content_length.size(), head.data() + head.size(), size);
  if (size > rest.size()) return std::nullopt;
  stream = rest.substr(size);
  return Http1Message{head.substr(0, head.find('\r')), rest.substr(0, size)};
}

std::string http2_frame(const Frame& frame) {
  COTERIE_ASSERT(frame.payload.size() <= 16'384);
  return big_endian(frame.payload.size(), 3) + big_endian(frame.type, 1) +
         big_endian(frame.flags, 1) + big_endian(frame.stream, 4).append(frame.payload);
}

std::optional<Frame> take_http2_frame(std::string_view& stream) {
  const size_t size = from_big_endian(stream.substr(0, 3));
  if (stream.size() < frame_head_size + size) return std::nullopt;
  const Frame frame{static_cast<uint8_t>(stream[3]), static_cast<uint8_t>(stream[4]),
                    from_big_endian(stream.substr(5, 4)), stream.substr(frame_head_size, size)};
  stream.remove_prefix(frame_head_size + size);
  return frame;
}

std::string grpc_message(std::string_view message) {
  return big_endian(message.size(), grpc_prefix_size).append(message);  // 0 first: not compressed
}

std::string HeaderEncoder::encode(const std::vector<Header>& headers) {
  std::string block;
  for (const Header& header : headers) block += encode_one(header);
  return block;
}

std::string HeaderEncoder::encode_one(const Header& header) {
  size_t name_index = 0;
  for (const StaticEntry& entry : static_table) {
    if (entry.name != header.first) continue;
    if (entry.value == header.second) return hpack_integer(0x80, 7, entry.index);
    name_index = entry.index;
  }
  if (const auto found = std::find(table_.begin(), table_.end(), header); found != table_.end())
    return hpack_integer(0x80, 7,
                         first_dynamic_index + static_cast<size_t>(found - table_.begin()));
  const std::string literal =
      (name_index == 0 ? hpack_string(header.first) : "") + hpack_string(header.second);
  const size_t size = header.first.size() + header.second.size() + entry_overhead;
  if (table_size_ + size > table_size_max) {
    COTERIE_COVERAGE_MARK("encoding: the table of headers is full");
    return hpack_integer(0, 4, name_index) + literal;
  }
  table_.insert(table_.begin(), header);
  table_size_ += size;
  return hpack_integer(0x40, 6, name_index) + literal;
}

}  // namespace coterie::encoding
