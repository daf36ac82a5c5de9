// The client connection against a scripted listener: requests arrive as they are, and a request
// that may have happened is told apart from one that did not.
#include "coterie/client/redis_link.h"

#include <functional>
#include <thread>

#include <gtest/gtest.h>

#include "coterie/os/socket_for_test.h"

namespace coterie::client {
namespace {

// Accepts one connection on a free port and lets `serve` have it.
class OneConnection {
 public:
  explicit OneConnection(std::function<void(const os::TestSocket&)> serve)
      : server_([this, serve = std::move(serve)] { serve(listener_.accept()); }) {
    url.port = listener_.port();
  }

  RedisLink link() const { return RedisLink::connect(url).value(); }

  RedisUrl url;

 private:
  const os::TestSocket listener_ = os::TestSocket::listen();
  std::jthread server_;
};

TEST(RedisLink, ANameIsIgnoredOnlyByAServerWithoutUsers) {
  for (const bool has_users : {false, true}) {
    OneConnection server([&](const os::TestSocket& client) {
      EXPECT_EQ(client.receive_through("pw\r\n"), "*3\r\n$4\r\nAUTH\r\n$3\r\nany\r\n$2\r\npw\r\n");
      client.send("-WRONGPASS no\r\n");
      EXPECT_EQ(client.receive_through("pw\r\n"), "*2\r\n$4\r\nAUTH\r\n$2\r\npw\r\n");
      client.send("+OK\r\n");
      client.receive_through("USERS\r\n");
      client.send(has_users ? "*2\r\n$7\r\ndefault\r\n$3\r\nzoe\r\n" : "*1\r\n$7\r\ndefault\r\n");
    });
    server.url.user = "any";
    server.url.password = "pw";
    const Result<RedisLink> link = RedisLink::connect(server.url);
    ASSERT_EQ(link.has_value(), !has_users);
    EXPECT_TRUE(link ? link->user_was_ignored() : link.error().message.ends_with("WRONGPASS no"));
  }
}

TEST(RedisLink, AsksAndHears) {
  std::string asked;
  OneConnection server([&](const os::TestSocket& client) {
    asked = client.receive_through("\r\nb\r\n");
    client.send("$5\r\nhel");
    client.send("lo\r\n");
  });
  RedisLink link = server.link();
  const Result<resp::Value> reply = link.command({"GET", "b"});
  ASSERT_TRUE(reply);
  EXPECT_EQ(reply->text, "hello");
  EXPECT_EQ(asked, "*2\r\n$3\r\nGET\r\n$1\r\nb\r\n");
}

TEST(RedisLink, AnErrorOfTheNodeIsAnAnswer) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("PING\r\n");
    client.send("-ERR no\r\n");
    client.receive_through("PING\r\n");
    client.send("+PONG\r\n");
  });
  RedisLink link = server.link();
  EXPECT_TRUE(link.command({"PING"})->is_error());
  EXPECT_EQ(link.command({"PING"})->text, "PONG");
}

TEST(RedisLink, GivesThePasswordAndSaysWhenItIsWrong) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("secret\r\n");
    client.send("-WRONGPASS invalid\r\n");
  });
  server.url.password = "secret";
  const Result<RedisLink> link = RedisLink::connect(server.url);
  ASSERT_FALSE(link);
  EXPECT_EQ(link.error().fault, Fault::refused);
}

TEST(RedisLink, NobodyThereMeansThatNothingHappened) {
  RedisUrl url;
  url.port = os::TestSocket::listen().port();  // nobody listens there any more
  const Result<RedisLink> link = RedisLink::connect(url);
  ASSERT_FALSE(link);
  EXPECT_EQ(link.error().fault, Fault::io);
}

TEST(RedisLink, AConnectionThatBreaksLeavesTheOutcomeUnknown) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("INCR\r\n");
    client.send(":1");
  });
  RedisLink link = server.link();
  EXPECT_EQ(link.command({"INCR"}).error().fault, Fault::outcome_unknown);
  EXPECT_TRUE(link.broken());
  EXPECT_EQ(link.command({"INCR"}).error().fault, Fault::io) << "this one was not even sent";
}

TEST(RedisLink, ALateReplyIsNotTakenForTheNext) {
  OneConnection server([](const os::TestSocket& client) { client.receive_through("never\r\n"); });
  RedisLink link = RedisLink::connect(server.url, {.reply = milliseconds(30)}).value();
  EXPECT_EQ(link.command({"GET", "a"}).error().fault, Fault::outcome_unknown);
  EXPECT_TRUE(link.broken());
}

TEST(RedisLink, WaitingForAMessageInVainKeepsTheLink) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("PING\r\n");
    client.send("+PONG\r\n");
    client.receive_through("never\r\n");
  });
  RedisLink link = server.link();
  EXPECT_EQ(link.receive(milliseconds(20)).error().fault, Fault::timed_out);
  EXPECT_FALSE(link.broken());
  EXPECT_EQ(link.command({"PING"})->text, "PONG");
}

TEST(RedisLink, MessagesThatCameTogetherOutliveTheConnection) {
  const OneConnection server([](const os::TestSocket& client) { client.send(":1\r\n:2\r\n"); });
  RedisLink link = server.link();
  EXPECT_EQ(link.receive(seconds(30)).value().integer, 1);
  EXPECT_EQ(link.receive(seconds(30)).value().integer, 2);
  EXPECT_EQ(link.receive(seconds(30)).error().fault, Fault::io);
}

TEST(RedisLink, BytesThatAreNoReplyBreakIt) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("PING\r\n");
    client.send("HTTP/1.1 400 Bad Request\r\n");
  });
  RedisLink link = server.link();
  EXPECT_FALSE(link.command({"PING"}));
  EXPECT_TRUE(link.broken());
}

TEST(RedisLink, CanBeMoved) {
  OneConnection server([](const os::TestSocket& client) {
    client.receive_through("PING\r\n");
    client.send("+PONG\r\n");
  });
  RedisLink first = server.link();
  RedisLink second = std::move(first);
  EXPECT_EQ(second.command({"PING"})->text, "PONG");
}

}  // namespace
}  // namespace coterie::client
