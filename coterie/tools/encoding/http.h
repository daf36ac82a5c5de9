// How HTTP/1.1 (RFC 9112) and HTTP/2 (RFC 9113, section 4.1) cut a stream into messages, and how
// the latter compresses headers (HPACK, RFC 7541). What is written is valid. What is read is only
// what a lab's two ends write: no chunks, padding or flow control, and HPACK is not decoded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coterie::encoding {

using Header = std::pair<std::string, std::string>;

// Adds Content-Length if there is a body.
std::string http1_message(std::string_view first_line, const std::vector<Header>& headers,
                          std::string_view body);

struct Http1Message {
  std::string_view first_line, body;
};
// Both take_ functions remove one from the front of `stream`, if a whole one is there.
std::optional<Http1Message> take_http1_message(std::string_view& stream);

struct Frame {
  enum Type : uint8_t { data = 0, headers = 1 };
  enum Flag : uint8_t { end_stream = 1, end_headers = 4 };
  uint8_t type = data, flags = 0;
  uint32_t stream = 0;
  std::string_view payload;
};
std::string http2_frame(const Frame& frame);  // REQUIRES: at most 16,384 bytes of payload
std::optional<Frame> take_http2_frame(std::string_view& stream);

// gRPC's prefix of five bytes, and the message.
std::string grpc_message(std::string_view message);
inline constexpr size_t grpc_prefix_size = 5;

// One direction of a connection. A header is spelled out once, without Huffman coding, and is one
// byte from then on. When the table's 4,096 bytes are used up, further ones are always spelled out.
class HeaderEncoder {
 public:
  std::string encode(const std::vector<Header>& headers);

 private:
  std::string encode_one(const Header& header);

  std::vector<Header> table_;  // the newest first
  size_t table_size_ = 0;
};

}  // namespace coterie::encoding
