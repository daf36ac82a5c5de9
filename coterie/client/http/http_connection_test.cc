#include "coterie/client/http/http_connection.h"

#include <functional>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/os/socket_for_test.h"

namespace coterie::client {
namespace {

using testing::HasSubstr;

const auto never = [] { return false; };

// The answer in these bytes, fed in pieces of `size`.
Result<HttpAnswer> parse(std::string_view bytes, size_t size = 1) {
  for (size_t end = size; end < bytes.size() + size; end += size) {
    COTERIE_TRY(answer, parse_http_answer(bytes.substr(0, end)));
    if (answer) return *answer;
  }
  return fail(Fault::timed_out, "incomplete");
}

void expect_hello_in_any_pieces(const std::string& bytes, int status) {
  for (size_t size = 1; size <= bytes.size(); ++size) {
    const Result<HttpAnswer> answer = parse(bytes, size);
    ASSERT_TRUE(answer) << size << answer.error().message;
    EXPECT_EQ(answer->status, status);
    EXPECT_EQ(answer->body, "hello");
  }
}

TEST(HttpAnswerParser, ReadsABodyOfToldLengthInAnyPieces) {
  const std::string bytes = "HTTP/1.1 200 OK\r\nDate: now\r\ncontent-length:  5\r\n\r\nhello";
  expect_hello_in_any_pieces(bytes, 200);
  EXPECT_EQ(parse(bytes.substr(0, bytes.size() - 1)).error().fault, Fault::timed_out);
}

TEST(HttpAnswerParser, ReadsChunks) {
  expect_hello_in_any_pieces(
      "HTTP/1.1 503 Unavailable\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2;x=y\r\nlo\r\n"
      "0\r\n\r\n",
      503);
}

TEST(HttpAnswerParser, RefusesWhatIsNoAnswerOrHasNoBound) {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  for (const std::string& bytes :
       {std::string("nonsense\r\n\r\n"), ok + "\r\nbody", ok + "Content-Length: five\r\n\r\n",
        ok + "Content-Length: 5000000\r\n\r\n", ok + "no colon\r\n\r\n",
        ok + "Transfer-Encoding: gzip\r\n\r\n", std::string(20'000, 'x'),
        ok + "Transfer-Encoding: chunked\r\n\r\nzz\r\n",
        ok + "Transfer-Encoding: chunked\r\n\r\nfffffff\r\n",
        ok + "Transfer-Encoding: chunked\r\n\r\n" + std::string(20'000, '1')})
    EXPECT_EQ(parse(bytes, 512).error().fault, Fault::corrupt) << bytes.substr(0, 60);
}

TEST(HttpAnswerParser, ReadsBodiesAndChunksThatAreLongerThanAHead) {
  const std::string ok = "HTTP/1.1 200 OK\r\n", body(0x10000, 'x');
  std::string chunks = ok + "Transfer-Encoding: chunked\r\n\r\n8000\r\n" + body.substr(0x8000);
  for (int i = 0; i < 0x8000; ++i) chunks += "\r\n1\r\nx";
  EXPECT_EQ(parse(chunks + "\r\n0\r\n\r\n", 50'000).value().body, body);
  EXPECT_EQ(parse(ok + "Content-Length: 65536\r\n\r\n" + body, 50'000).value().body, body);
}

HttpRequest post(std::string_view path, std::string_view body) {
  return {.method = "POST", .path = path, .body = body};
}

// A server of one connection.
class HttpConnectionTest : public testing::Test {
 protected:
  void serve(std::function<void(const os::TestSocket&)> work) {
    server_ = std::jthread([this, work = std::move(work)] { work(listener_.accept()); });
  }

  os::TestSocket listener_ = os::TestSocket::listen();
  const RedisUrl url_{.port = listener_.port(), .password = {}};
  std::jthread server_;
};

TEST_F(HttpConnectionTest, PostsOneAfterTheOther) {
  std::string first, second;
  serve([&](const os::TestSocket& client) {
    first = client.receive_through("{\"key\":1}");
    client.send("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
    second = client.receive_through("{\"key\":2}");
    client.send("HTTP/1.1 400 Bad\r\nContent-Length: 2\r\nConnection: close\r\n\r\nno");
  });
  HttpConnection connection(url_);
  const Result<HttpAnswer> one =
      connection.exchange(post("/v3/kv/range", "{\"key\":1}"), seconds(30), never);
  ASSERT_TRUE(one) << one.error().message;
  EXPECT_EQ(one->body, "{}");
  const Result<HttpAnswer> two =
      connection.exchange(post("/v3/kv/put", "{\"key\":2}"), seconds(30), never);
  ASSERT_TRUE(two) << two.error().message;
  EXPECT_EQ(two->status, 400);
  server_.join();
  EXPECT_THAT(first, HasSubstr("POST /v3/kv/range HTTP/1.1\r\n"));
  EXPECT_THAT(first, HasSubstr("Content-Length: 9\r\n"));
  EXPECT_THAT(second, HasSubstr("POST /v3/kv/put HTTP/1.1\r\n"));
}

TEST_F(HttpConnectionTest, TellsWhatDidNotHappenFromWhatMayHave) {
  serve([](const os::TestSocket& client) { client.receive(1); });
  {
    HttpConnection connection(url_);
    const Result<HttpAnswer> lost = connection.exchange(post("/", "{}"), seconds(30), never);
    EXPECT_EQ(lost.error().fault, Fault::outcome_unknown);
    server_.join();
  }
  listener_.close();
  HttpConnection connection(url_);
  EXPECT_EQ(connection.exchange(post("/", "{}"), seconds(30), never).error().fault, Fault::io);
}

TEST_F(HttpConnectionTest, WaitsNoLongerThanItsPatienceOrUntilItIsStopped) {
  serve([](const os::TestSocket& client) { client.ending(); });
  HttpConnection connection(url_);
  EXPECT_EQ(connection.exchange(post("/", "{}"), milliseconds(20), never).error().fault,
            Fault::outcome_unknown);
  server_.join();
  serve([](const os::TestSocket& client) { client.ending(); });
  const Result<HttpAnswer> stopped =
      connection.exchange(post("/", "{}"), seconds(3'600), [] { return true; });
  EXPECT_EQ(stopped.error().message, "stopped");
}

TEST_F(HttpConnectionTest, ReadsTheStatusOfAnyServer) {
  for (const HttpStatus& sent :
       {HttpStatus{302, "HTTP/1.0 302 Found"}, {0, "-ERR unknown command"}}) {
    serve([&](const os::TestSocket& client) {
      EXPECT_EQ(client.receive_through("\r\n\r\n"), "GET /up HTTP/1.1\r\nHost: a\r\nB: c\r\n\r\n");
      client.send(sent.line + "\n\na body of unknown length");
    });
    HttpConnection connection(url_);
    const Instant deadline = Stream::now() + seconds(30);
    ASSERT_TRUE(connection.connect(seconds(30)));
    ASSERT_TRUE(connection.send({.path = "/up", .host = "a", .headers = "B: c\r\n"}, deadline));
    const HttpStatus status = connection.receive_status(deadline).value();
    EXPECT_EQ(status.code, sent.code);
    EXPECT_EQ(status.line, sent.line);
    connection.drain(deadline);
    server_.join();
  }
}

TEST_F(HttpConnectionTest, ReadsTheBodyAfterTheStatus) {
  serve([](const os::TestSocket& client) {
    client.receive_through("\r\n\r\n");
    client.send("HTTP/1.1 503 Unavailable\r\nContent-Length: 5\r\n\r\nlater");
  });
  HttpConnection connection(url_);
  const Instant deadline = Stream::now() + seconds(30);
  ASSERT_TRUE(connection.connect(seconds(30)));
  ASSERT_TRUE(connection.send({}, deadline));
  EXPECT_EQ(connection.receive_status(deadline).value().code, 503);
  EXPECT_EQ(connection.receive(deadline).value().body, "later");
}

}  // namespace
}  // namespace coterie::client
