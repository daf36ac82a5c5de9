// The client against real nodes. Its decisions are tested in virtual time in coterie/client.
#include "coterie/client/client.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <numeric>
#include <thread>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/client/node_view.h"
#include "coterie/client/recipes/lock.h"
#include "coterie/client/stream.h"
#include "tests/main/ports.h"
#include "tests/recipes/cluster_for_test.h"

namespace coterie::client {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string shown(const Result<resp::Value>& reply) {
  if (reply) return resp::describe(*reply);
  return fmt::format("{}: {}", fault_name(reply.error().fault), reply.error().message);
}

std::string shown(const Result<std::vector<resp::Value>>& replies) {
  if (!replies) return shown(Result<resp::Value>(std::unexpected(replies.error())));
  return resp::describe({resp::Value::Kind::array, 0, {}, *replies});
}

Client client_of(const RedisUrl& url, std::string zone = {}, bool discover = true) {
  return Client::create({{url}, std::move(zone), test_patience, discover}).value();
}

// The node that a read goes to now.
int serving_node(const Client& client) {
  const Result<resp::Value> status = client.read({"COTERIE", "STATUS"});
  return status ? static_cast<int>(parse_view(status->text).value_or(NodeView{}).id) : 0;
}

bool has_blocked_client(const ClusterForTest& cluster, int node) {
  return cluster.command(node, {"INFO", "clients"}).text.find("blocked_clients:1") !=
         std::string::npos;
}

// Accepts one connection. For each step it reads up to the first text and answers with the second.
// Then it calls `at_end`, and closes the connection and the port.
class ScriptedNode {
 public:
  using Steps = std::vector<std::pair<std::string, std::string>>;

  explicit ScriptedNode(
      Steps steps, const std::function<void()>& at_end = [] {}) {
    const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
    url.port = reserve_ports();
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(url.port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int on = 1;
    ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    EXPECT_EQ(::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    EXPECT_EQ(::listen(listener, 1), 0);
    heard = std::async(std::launch::async, [listener, at_end, script = std::move(steps)] {
      const int socket = ::accept(listener, nullptr, nullptr);
      ::close(listener);
      std::string text;
      for (const auto& [end, reply] : script) {
        text.clear();
        for (char byte = 0; !text.ends_with(end) && ::recv(socket, &byte, 1, 0) == 1;) text += byte;
        ::send(socket, reply.data(), reply.size(), MSG_NOSIGNAL);
      }
      at_end();
      ::close(socket);
      return text;
    });
  }

  RedisUrl url;
  std::future<std::string> heard;  // in the last step
};

// A client whose first node takes a request and dies. The test then delivers it late.
struct LateRequest {
  LateRequest(
      const ClusterForTest& cluster, ScriptedNode::Steps steps,
      const std::function<void()>& at_end = [] {})
      : node(
            [&] {
              const std::string status = cluster.command(1, {"COTERIE", "STATUS"}).text;
              steps.insert(steps.begin(),
                           {"STATUS\r\n", fmt::format("${}\r\n{}\r\n", status.size(), status)});
              return steps;
            }(),
            at_end),
        real(cluster.url(1)),
        client(Client::create(
                   {.urls = {node.url, real}, .timeout = test_patience, .silence = test_patience})
                   .value()) {}

  // The node's replies.
  std::string deliver(std::string_view before = {}) {
    Stream stream = Stream::connect(real, test_patience).value();
    const std::string bytes = fmt::format("{}{}ECHO end\r\n", before, node.heard.get());
    EXPECT_TRUE(stream.send(bytes, Stream::now() + test_patience));
    std::string replies, buffer(Stream::buffer_bytes_min, 0);
    while (!replies.ends_with("end\r\n"))
      replies += stream.receive(buffer, Stream::now() + test_patience).value();
    return replies;
  }

  ScriptedNode node;
  RedisUrl real;
  Client client;
};

// Threads that increment one counter in all three ways of writing, and read it.
class Counting {
 public:
  explicit Counting(const Client& client) {
    for (size_t way = 0; way < seen_.size(); ++way) {
      threads_.emplace_back([this, client, way](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
          count(client, way);
          ++calls_[way];
        }
      });
    }
  }

  // Until each thread has made a whole call.
  bool goes_on() const {
    return std::ranges::all_of(calls_, [](const std::atomic<int>& calls) {
      return eventually([&calls, before = calls.load()] { return calls > before + 1; });
    });
  }

  // Each value was returned to exactly one caller.
  void expect_exact(const Client& client) {
    threads_.clear();
    std::vector<int64_t> all;
    for (const auto& some : seen_) all.insert(all.end(), some.begin(), some.end());
    std::ranges::sort(all);
    std::vector<int64_t> expected(all.size());
    std::iota(expected.begin(), expected.end(), 1);
    EXPECT_EQ(all, expected);
    EXPECT_EQ(shown(client.read({"GET", "counter"})), fmt::format("\"{}\"", all.size()));
  }

 private:
  void count(const Client& client, size_t way) {
    const std::vector<Command> many(way == 0 ? 300 : way == 1 ? 140 : 1, {"INCR", "counter"});
    std::vector<resp::Value> replies;
    if (way == 1) {
      const auto reply = client.transaction(many);
      ASSERT_TRUE(reply && !reply->is_error()) << shown(reply);
      replies = reply->elements;
    } else {
      const auto some = way == 0 ? client.pipeline(many) : Result<std::vector<resp::Value>>();
      const auto one = way == 0 ? Result<resp::Value>() : client.write(many[0]);
      ASSERT_TRUE(some && one) << shown(some) << shown(one);
      replies = way == 0 ? *some : std::vector{*one};
    }
    ASSERT_EQ(replies.size(), many.size());
    for (const resp::Value& reply : replies) {
      ASSERT_GT(reply.integer, seen_[way].empty() ? 0 : seen_[way].back()) << describe(reply);
      seen_[way].push_back(reply.integer);
    }
    const auto read = client.read({"GET", "counter"});
    ASSERT_TRUE(read && read->kind == resp::Value::Kind::bulk) << shown(read);
    ASSERT_GE(std::stoll(read->text), replies.back().integer);
  }

  std::array<std::vector<int64_t>, 6> seen_;
  std::array<std::atomic<int>, 6> calls_{};
  std::vector<std::jthread> threads_;
};

TEST(Client, CountsExactlyWhileItsNodeAndTheLeaderAreKilledAndPaused) {
  ClusterForTest cluster(3);
  const int own = cluster.leader() % 3 + 1;
  const Client client = client_of(cluster.url(own), fmt::format("z{}", own));
  Counting counting(client);
  for (const bool of_leader : {false, true}) {
    ASSERT_TRUE(eventually([&] { return serving_node(client) == own; }));
    ASSERT_TRUE(counting.goes_on());
    int victim = of_leader ? cluster.leader() : own;
    cluster.pause(victim);
    ASSERT_TRUE(counting.goes_on());
    cluster.resume(victim);
    ASSERT_TRUE(eventually([&] { return serving_node(client) == own; }));
    victim = of_leader ? cluster.leader() : own;
    cluster.kill(victim);
    ASSERT_TRUE(counting.goes_on());
    cluster.start(victim);
  }
  counting.expect_exact(client);
}

TEST(Client, LeavesADrainedNodeAndComesBack) {
  ClusterForTest cluster(3);
  const int own = cluster.leader();
  const Client client = client_of(cluster.url(own), fmt::format("z{}", own));
  Counting counting(client);
  ASSERT_TRUE(counting.goes_on());
  const Command drain{"COTERIE", "DRAIN", std::to_string(own), "GRACE", "0"};
  ASSERT_TRUE(eventually([&] { return !cluster.command(own, drain).is_error(); }));
  ASSERT_TRUE(eventually([&] { return serving_node(client) != own; }));
  ASSERT_TRUE(counting.goes_on());
  EXPECT_EQ(cluster.command(own, {"COTERIE", "UNDRAIN", std::to_string(own)}).integer, 1);
  ASSERT_TRUE(eventually([&] { return serving_node(client) == own; }));
  counting.expect_exact(client);
}

TEST(Client, FindsANodeThatHasReplacedAllItWasGiven) {
  ClusterForTest cluster;
  const Client client = client_of(cluster.url(1), "z2");
  EXPECT_EQ(shown(client.write({"INCR", "counter"})), "1");
  ASSERT_EQ(cluster.add(1), 2);
  ASSERT_TRUE(eventually([&] { return serving_node(client) == 2; }));
  ASSERT_TRUE(eventually([&] {
    return !cluster.command(2, {"COTERIE", "MEMBER", "REMOVE", "1"}).is_error();
  }));
  cluster.kill(1);
  EXPECT_EQ(shown(client.write({"INCR", "counter"})), "2");
}

TEST(Client, ABlockedCallEndsWhenItsNodeFallsSilent) {
  ClusterForTest cluster(3);
  const int own = cluster.leader() % 3 + 1;
  const Client client = client_of(cluster.url(own), fmt::format("z{}", own));
  const std::jthread waiter([&](const std::stop_token& stop) {
    while (!stop.stop_requested())
      std::ignore = client.block({"BLPOP", "list", "0"}, seconds(3'600), stop);
  });
  const auto waits_elsewhere = [&] {
    return has_blocked_client(cluster, own % 3 + 1) ||
           has_blocked_client(cluster, (own + 1) % 3 + 1);
  };
  // A busy machine may send the call to another node, where it is served and then made again.
  ASSERT_TRUE(eventually([&] {
    if (waits_elsewhere()) cluster.command(own, {"RPUSH", "list", "again"});
    return has_blocked_client(cluster, own);
  }));
  cluster.pause(own);
  EXPECT_TRUE(eventually(waits_elsewhere));
}

TEST(Client, ABlockedCallGetsItsElementOrIsCancelled) {
  const ClusterForTest cluster;
  const Client client = cluster.client();
  std::stop_source stop;
  const auto pop = [&] {
    return client.block({"BLPOP", "list", "0"}, Duration{INT64_MAX}, stop.get_token());
  };
  auto popped = std::async(std::launch::async, pop);
  EXPECT_EQ(shown(client.write({"RPUSH", "list", "a"})), "1");
  EXPECT_EQ(shown(popped.get()), "[\"list\", \"a\"]");
  popped = std::async(std::launch::async, pop);
  EXPECT_TRUE(eventually([&] { return has_blocked_client(cluster, 1); }));
  stop.request_stop();
  EXPECT_THAT(shown(popped.get()), StartsWith(fault_name(Fault::outcome_unknown)));
  EXPECT_TRUE(eventually([&] { return !has_blocked_client(cluster, 1); }));
  EXPECT_THAT(shown(pop()), StartsWith(fault_name(Fault::timed_out)));
}

TEST(Client, AnOutcomeIsUnknownOnlyAtTheDeadline) {
  ClusterForTest cluster;
  const Client client = cluster.client();
  // The node holds writes back, but still answers the greeting of a new connection.
  cluster.command(1, {"CLIENT", "PAUSE", "600000", "WRITE"});
  EXPECT_TRUE(eventually([&] {
    const Limit limit = Limit::in(milliseconds(400));
    const auto reply = client.write({"INCR", "counter"}, limit);
    EXPECT_GE(now(), *limit.deadline);
    return !reply && reply.error().fault == Fault::outcome_unknown;
  }));
  cluster.kill(1);
  const Limit limit = Limit::in(milliseconds(200));
  EXPECT_THAT(shown(client.write({"INCR", "counter"}, limit)),
              StartsWith(fault_name(Fault::timed_out)));
  EXPECT_GE(now(), *limit.deadline);
  auto waiting = std::async(std::launch::async, [&] { return client.write({"INCR", "other"}); });
  cluster.start(1);
  EXPECT_EQ(shown(waiting.get()), "1");
}

TEST(Client, AnErrorCostsAPipelineOneReplyAndATransactionAll) {
  const ClusterForTest cluster;
  const Client client = cluster.client();
  std::vector<Command> commands{{"INCR", "a"}, {"LPUSH", "a", "x"}, {"INCR", "a"}};
  EXPECT_THAT(shown(client.transaction(commands)),
              HasSubstr("rolled back because command 2 failed: WRONGTYPE"));
  EXPECT_THAT(shown(client.pipeline(commands)),
              ::testing::MatchesRegex("\\[1, .error. WRONGTYPE.*, 2\\]"));
  commands[1] = {"NOSUCH"};
  EXPECT_THAT(shown(client.transaction(commands)),
              HasSubstr("discarded because command 2 failed: ERR unknown command"));
  EXPECT_THAT(shown(client.pipeline(commands)),
              ::testing::MatchesRegex("\\[3, .error. ERR unknown command.*, 4\\]"));
  EXPECT_THAT(shown(client.read({"readonly"})), StartsWith(fault_name(Fault::invalid)));
  EXPECT_THAT(shown(client.write({})), StartsWith(fault_name(Fault::invalid)));
  const std::string large(5 << 20, '\0');
  EXPECT_EQ(shown(client.write({"APPEND", "large", large})), std::to_string(large.size()));
  EXPECT_TRUE(client.read({"GET", "large"}).value().text == large);
  EXPECT_THAT(shown(client.write({"SET", "large", std::string(41 << 20, 'x')})),
              StartsWith("(error) ERR Protocol error"));
  commands[1] = {"SET", "large", std::string(41 << 20, 'x')};
  EXPECT_THAT(shown(client.transaction(commands)),
              HasSubstr("discarded because command 2 failed: ERR Protocol error"));
  EXPECT_EQ(shown(client.write({"INCR", "a"})), "5");
}

TEST(Client, LogsInAndLearnsTheMembersWithFewPermissions) {
  ClusterForTest cluster(3);
  ASSERT_TRUE(eventually([&] {
    return !cluster
                .command(1, {"ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all",
                             "-@dangerous", "-multi"})
                .is_error();
  }));
  RedisUrl url = cluster.url(1);
  url.user = "shop";
  url.password = "wrong";
  EXPECT_THAT(shown(client_of(url).write({"INCR", "a"})),
              StartsWith(fmt::format("refused: {}: WRONGPASS", url.address())));
  url.password = "secret";
  const Client client = client_of(url);
  const std::vector<Command> commands(2, {"INCR", "a"});
  EXPECT_THAT(shown(client.transaction(commands)), HasSubstr("discarded because of: NOPERM"));
  EXPECT_EQ(shown(client.pipeline(commands)), "[1, 2]");
  // Reads take turns among the nodes that the client knows.
  const std::string first = cluster.command(1, {"CLUSTER", "MYID"}).text;
  ASSERT_TRUE(eventually([&] { return client.read({"CLUSTER", "MYID"}).value().text != first; }));
  cluster.kill(1);
  EXPECT_EQ(shown(client.write({"INCR", "a"})), "3");
}

TEST(Client, ALateCopyOfARequestChangesNothing) {
  const ClusterForTest cluster;
  LateRequest done(cluster, {{"counter\r\n", ""}});
  EXPECT_EQ(shown(done.client.write({"INCR", "counter"})), "1");
  EXPECT_THAT(done.deliver(), StartsWith(":1\r\n"));

  // The cluster stores nothing of these two failures.
  LateRequest rolled_back(cluster, {{"MULTI\r\n", "+OK\r\n"}, {"EXEC\r\n", ""}});
  const std::vector<Command> commands{{"INCR", "counter"}, {"RENAME", "missing", "other"}};
  EXPECT_THAT(shown(rolled_back.client.transaction(commands)), HasSubstr("no such key"));
  cluster.command(1, {"SET", "missing", "no more"});
  EXPECT_THAT(rolled_back.deliver("MULTI\r\n"), HasSubstr("EXECABORT"));

  LateRequest refused(cluster, {{"counter\r\n", ""}});
  cluster.command(1, {"ACL", "SETUSER", "default", "-incr"});
  EXPECT_THAT(shown(refused.client.write({"INCR", "counter"})), HasSubstr("NOPERM"));
  cluster.command(1, {"ACL", "SETUSER", "default", "+incr"});
  EXPECT_THAT(refused.deliver(), StartsWith("-ERR"));
  EXPECT_EQ(cluster.command(1, {"GET", "counter"}).text, "1");
}

TEST(Client, AFullDiskIsNoAnswerWhileACopyIsUnanswered) {
  const ClusterForTest cluster;
  // It names no leader, so the client tries its URLs in their order.
  const std::string status = fmt::format(R"({{"id":1,"ready":true,"cluster":"{}"}})",
                                         ask_node(cluster.url(1), test_patience).value().cluster);
  const std::pair<std::string, std::string> greeting{
      "STATUS\r\n", fmt::format("${}\r\n{}\r\n", status.size(), status)};
  // The first node takes the write and dies, and the second refuses it.
  ScriptedNode dies(ScriptedNode::Steps{greeting, {"counter\r\n", ""}});
  const ScriptedNode full(ScriptedNode::Steps{
      greeting, {"counter\r\n", "-DISKFULL the disks of a majority are full\r\n"}});
  const ClientOptions options{.urls = {dies.url, full.url, cluster.url(1)},
                              .timeout = test_patience,
                              .silence = test_patience};
  const std::string reply = shown(Client::create(options).value().write({"INCR", "counter"}));
  Stream late = Stream::connect(cluster.url(1), test_patience).value();
  ASSERT_TRUE(late.send(dies.heard.get(), Stream::now() + test_patience));
  std::string buffer(Stream::buffer_bytes_min, 0);
  ASSERT_TRUE(late.receive(buffer, Stream::now() + test_patience));
  EXPECT_THAT(reply, HasSubstr("DISKFULL"));
  EXPECT_EQ(cluster.command(1, {"EXISTS", "counter"}).integer, 0);
}

TEST(Client, AWriteThatWasGivenUpDoesNotOverwriteALaterOne) {
  const ClusterForTest cluster;
  std::stop_source stop;
  LateRequest late(cluster, {{"old\r\n", ""}}, [&] { stop.request_stop(); });
  EXPECT_THAT(shown(late.client.write({"SET", "key", "old"}, {.stop = stop.get_token()})),
              StartsWith(fault_name(Fault::outcome_unknown)));
  EXPECT_FALSE(late.client.write({"SET", "key", "new"}).value().is_error());
  late.deliver();
  EXPECT_EQ(cluster.command(1, {"GET", "key"}).text, "new");
}

TEST(Client, RefusesAServerThatIsNotCoterie) {
  const ScriptedNode redis(
      ScriptedNode::Steps{{"STATUS\r\n", "-ERR unknown command 'COTERIE'\r\n"}});
  EXPECT_THAT(
      shown(client_of(redis.url).write({"INCR", "counter"})),
      StartsWith(fmt::format("refused: {}: this server is not Coterie", redis.url.address())));
}

TEST(Client, AChildProcessHasItsOwnConnectionsAndNumbers) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer allows no new thread after fork()";
#endif
  const ClusterForTest cluster;
  const Client client = cluster.client();
  EXPECT_EQ(shown(client.write({"INCR", "counter"})), "1");
  const pid_t child = ::fork();
  if (child == 0) ::_exit(shown(client.write({"INCR", "counter"})) == "2" ? 0 : 1);
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(shown(client.write({"INCR", "counter"})), "3");
}

TEST(Client, AChildProcessNeitherHoldsNorReleasesTheLockOfItsParent) {
  const ClusterForTest cluster;
  const recipes::Lock lock(cluster.client(), "parent", {.ttl = seconds(3'600)});
  std::optional<recipes::Held> held = lock.acquire().value();
  const pid_t child = ::fork();
  if (child == 0) {
    const bool was_valid = held->valid();
    held.reset();
    ::_exit(was_valid ? 1 : 0);
  }
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(held->release());
}

}  // namespace
}  // namespace coterie::client
