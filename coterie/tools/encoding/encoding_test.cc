// The encodings against the examples of their specifications, and input that is cut short.
#include <gtest/gtest.h>

#include "coterie/tools/encoding/http.h"
#include "coterie/tools/encoding/protobuf.h"

namespace coterie::encoding {
namespace {

using namespace std::string_literals;

TEST(Protobuf, WritesTheManualsExamples) {
  EXPECT_EQ(number_field(1, 150), "\x08\x96\x01");
  EXPECT_EQ(bytes_field(2, "testing"), "\x12\x07testing");
}

TEST(Protobuf, ReadsWholeFieldsOnly) {
  EXPECT_EQ(read_fields(number_field(300, UINT64_MAX))->at(0).number, UINT64_MAX);
  EXPECT_EQ(read_fields("\x12\x02hi")->at(0).bytes, "hi");
  for (const std::string& bad :
       {"\x08"s, "\x12\x03hi"s, "\x0d\x01"s, std::string(11, '\x80') + "\1\1"})
    EXPECT_FALSE(read_fields(bad));
}

TEST(Hpack, WritesTheRequestsOfAppendixC3) {
  HeaderEncoder encoder;
  std::vector<Header> headers = {
      {":method", "GET"}, {":scheme", "http"}, {":path", "/"}, {":authority", "www.example.com"}};
  EXPECT_EQ(encoder.encode(headers), "\x82\x86\x84\x41\x0fwww.example.com");
  headers.emplace_back("cache-control", "no-cache");
  EXPECT_EQ(encoder.encode(headers), "\x82\x86\x84\xbe\x58\x08no-cache");
}

TEST(Hpack, SpellsOutWhatTheTableCannotHold) {
  HeaderEncoder encoder;
  const Header filling{"x", std::string(4096 - 33, 'y')}, other{"x", "z"};
  EXPECT_EQ(encoder.encode({filling}).substr(0, 6), "\x40\x01x\x7f\xe0\x1e");
  EXPECT_EQ(encoder.encode({other, other, filling}), "\0\1x\1z\0\1x\1z\xbe"s);
}

TEST(Http, TakesOnlyWhatIsWhole) {
  const std::string frame = http2_frame({Frame::data, Frame::end_stream, 259, grpc_message("hi")});
  const std::string message = http1_message("HTTP/1.1 200 OK", {{"A", "b"}}, "hi");
  EXPECT_EQ(frame, "\0\0\7\0\1\0\0\1\3\0\0\0\0\2hi"s);
  EXPECT_EQ(message, "HTTP/1.1 200 OK\r\nA: b\r\nContent-Length: 2\r\n\r\nhi");
  for (size_t size = 0; size <= message.size(); ++size) {
    auto of_frame = std::string_view(frame).substr(0, size),
         of_message = std::string_view(message).substr(0, size);
    EXPECT_EQ(take_http2_frame(of_frame).has_value(), size >= frame.size());
    EXPECT_EQ(take_http1_message(of_message).has_value(), size == message.size());
  }
}

}  // namespace
}  // namespace coterie::encoding
