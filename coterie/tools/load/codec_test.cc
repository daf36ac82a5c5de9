// Both protocols against bytes written by hand. tests/e2e/bench/test_bench.py has the real servers.
#include "coterie/tools/load/codec.h"

#include <gmock/gmock.h>

#include "coterie/tools/load/reply_scanner.h"

namespace coterie::load {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;

class CodecTest : public testing::Test {
 protected:
  std::vector<std::string> answers;  // the due time, and the error
  const OnAnswer note = [this](const Pending& request, std::string_view error) {
    answers.push_back(std::to_string(request.due.ns).append(error));
  };
  const Request get{0, {{"GET", "k"}}};
};

TEST_F(CodecTest, RedisAnswersASequenceOnceHoweverTheBytesAreCut) {
  const std::string replies = "*3\r\n*0\r\n-A x\r\n*1\r\n$-1\r\n-B\r\n$4\r\n-C\r\n\r\n*-1\r\n";
  for (size_t piece = 1; piece <= replies.size(); ++piece) {
    const auto codec = make_redis_codec({}, note);
    EXPECT_FALSE(codec->is_ready());
    ASSERT_TRUE(codec->receive("+PONG\r\n"));
    codec->add({0, {{"A", ""}, {"B"}}}, {1});
    EXPECT_EQ(codec->output(), "*1\r\n$4\r\nPING\r\n*2\r\n$1\r\nA\r\n$0\r\n\r\n*1\r\n$1\r\nB\r\n");
    for (const int64_t due : {2, 3, 4}) codec->add(get, {due});
    answers.clear();
    for (size_t at = 0; at < replies.size(); at += piece)
      ASSERT_TRUE(codec->receive(replies.substr(at, piece)));
    EXPECT_THAT(answers, ElementsAre("1A x", "2", "3"));
    EXPECT_EQ(codec->pending().at(0).due.ns, 4);
  }
}

TEST_F(CodecTest, RedisRefusesWhatIsNoReplyOrBeyondALimit) {
  const std::string longest = "*" + std::to_string(ReplyScanner::length_max) + "\r\n";
  for (const std::string& bytes :
       {"HTTP/1.1 400\r\n"s, "\r\n"s, "+OK\n"s, "$-2\r\n"s, "*1x\r\n"s, "+PONG\r\n+OK\r\n"s,
        longest + longest, std::string(ReplyScanner::line_bytes_max + 1, '+')}) {
    const Result<void> taken = make_redis_codec({}, note)->receive(bytes);
    ASSERT_FALSE(taken) << bytes;
    EXPECT_EQ(taken.error().fault, Fault::corrupt);
  }
}

// RFC 9113, section 4.1.
enum FrameType : char { headers = 1, reset_stream = 3, settings = 4, go_away = 7 };

std::string frame(FrameType type, char stream, const std::string& payload, char flags = 0) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
         payload;
}

// :status 200 and the status of gRPC, which end the stream.
std::string status(char stream, char code) {
  return frame(headers, stream, "\x88\0\13grpc-status\1"s + code, 5);
}

TEST_F(CodecTest, EtcdAnswersInAnyOrderAndOnlyStatusZeroIsSuccess) {
  const auto codec = make_etcd_codec("host", note);
  codec->output();
  ASSERT_TRUE(codec->receive(frame(settings, 0, "")));
  for (const int64_t due : {1, 3, 5}) codec->add(get, {due});
  EXPECT_THAT(codec->output(), testing::EndsWith("\0\0\0\0\3\x0a\1k"s));
  ASSERT_TRUE(
      codec->receive(status(5, '0') + frame(reset_stream, 1, std::string(4, 0)) + status(3, '8')));
  EXPECT_THAT(answers, ElementsAre("5", "1UNKNOWN ", "3RESOURCE_EXHAUSTED "));
}

TEST_F(CodecTest, EtcdFinishesWhatAServerThatLeavesHasTaken) {
  const auto codec = make_etcd_codec("host", note);
  codec->output();
  ASSERT_TRUE(codec->receive(frame(settings, 0, "")));
  for (const int64_t due : {1, 3}) codec->add(get, {due});
  codec->output();
  ASSERT_TRUE(codec->receive(frame(go_away, 0, "\0\0\0\1\0\0\0\0"s)));
  EXPECT_FALSE(codec->is_ready());
  EXPECT_FALSE(codec->receive(status(1, '0')));
  EXPECT_THAT(answers, ElementsAre("3UNKNOWN ", "1"));
}

}  // namespace
}  // namespace coterie::load
