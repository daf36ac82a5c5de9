// Commands that act on other clients and on the node, and bad input around them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/testing/test_answers.h"
#include "coterie/server/state/testing/redis_server.h"

namespace coterie::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using Command = std::vector<std::string>;

// `line`: an inline command.
Command words_of(const std::string& line) {
  std::vector<std::string_view> words;
  std::deque<std::string> unescaped;
  EXPECT_TRUE(resp::split_words(line, words, unescaped));
  return {words.begin(), words.end()};
}

class Administration : public ::testing::Test {
 protected:
  std::string run(TestClient& who, const std::string& lines) {
    who.send(lines + "\r\n");
    return node.settled(who);
  }
  void turn_at(Duration time) { node.hub.turn({Instant{} + time, {}}); }
  std::string unblock() {
    return "CLIENT UNBLOCK " + std::to_string(client.connection().info().id);
  }

  StateNode node;
  TestClient admin{node.hub}, client{node.hub};
};

TEST_F(Administration, APauseOfWritesKeepsTheOrderOfAPipeline) {
  EXPECT_EQ(run(admin, "CLIENT PAUSE 1000 WRITE"), "+OK\r\n");
  EXPECT_EQ(run(client, "EXISTS k\nINCR k\nEXISTS k"), ":0\r\n");
  EXPECT_THAT(run(admin, "INFO clients"), HasSubstr("blocked_clients:1"));
  run(admin, "CLIENT UNPAUSE");
  EXPECT_EQ(node.settled(client), ":1\r\n:1\r\n");
}

TEST_F(Administration, APauseHoldsBackOnlyTransactionsThatWrite) {
  run(client, "MULTI\nINCR k");
  run(admin, "CLIENT PAUSE 1000 WRITE");
  EXPECT_EQ(run(client, "EXEC"), "");
  EXPECT_EQ(run(admin, "MULTI\nEXISTS k\nEXEC"), "+OK\r\n+QUEUED\r\n*1\r\n:0\r\n");
  turn_at(seconds(1));
  EXPECT_EQ(node.settled(client), "*1\r\n:1\r\n");
}

TEST_F(Administration, APauseHoldsBackOnlyScriptsThatMayWrite) {
  run(admin, "CLIENT PAUSE 1000 WRITE");
  EXPECT_EQ(run(client, R"(EVAL "#!lua flags=no-writes\nreturn 1" 0)"), ":1\r\n");
  EXPECT_EQ(run(client, "EVAL 'return 1' 0"), "");
}

TEST_F(Administration, OfTwoPausesTheStricterAndLongerHolds) {
  run(admin, "CLIENT PAUSE 500 WRITE\nCLIENT PAUSE 10 ALL");
  client.ask({"PING"});
  turn_at(milliseconds(499));
  EXPECT_EQ(client.take(), "");
  turn_at(milliseconds(500));
  EXPECT_EQ(client.take(), "+PONG\r\n");
}

TEST_F(Administration, APauseIsConfirmedAfterTheWritesUnderWay) {
  client.ask({"INCR", "k"});
  EXPECT_EQ(admin.call({"CLIENT", "PAUSE", "1000", "WRITE"}), "");
  EXPECT_EQ(node.settled(admin), "+OK\r\n");
  EXPECT_EQ(client.take(), ":1\r\n");
}

TEST_F(Administration, APausedClientThatLeavesWritesNothing) {
  run(admin, "CLIENT PAUSE 1000 WRITE");
  run(client, "INCR k");
  client.connection().on_end_of_input();
  EXPECT_TRUE(client.closed());
  run(admin, "CLIENT UNPAUSE");
  EXPECT_EQ(run(admin, "EXISTS k"), ":0\r\n");
}

TEST_F(Administration, AnUnblockedClientLeavesItsLine) {
  EXPECT_EQ(run(admin, unblock()), ":0\r\n");
  run(client, "BLPOP l 0\nBLPOP l 0");
  EXPECT_EQ(run(admin, unblock()), ":1\r\n");
  EXPECT_EQ(client.take(), "*-1\r\n");
  EXPECT_EQ(run(admin, unblock() + " ERROR\nRPUSH l a\nLLEN l"), ":1\r\n:1\r\n:1\r\n");
  EXPECT_EQ(client.take(), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  EXPECT_EQ(run(admin, unblock()), ":0\r\n");
}

TEST_F(Administration, UnblockingLosesNoElement) {
  run(client, "BLPOP l 0");
  TestClient producer(node.hub);
  producer.ask({"RPUSH", "l", "a"});
  EXPECT_EQ(run(admin, unblock()), ":0\r\n");
  EXPECT_EQ(client.take(), request({"l", "a"}));
}

TEST_F(Administration, ATransactionCannotWaitForAnUnblocking) {
  run(client, "BLPOP l 0");
  EXPECT_THAT(run(admin, "MULTI\n" + unblock() + "\nEXEC"), HasSubstr("outside MULTI"));
  EXPECT_EQ(run(admin, unblock()), ":1\r\n");
}

TEST_F(Administration, OnlyIdleClientsTimeOut) {
  TestClient subscriber(node.hub);
  run(subscriber, "SUBSCRIBE c");
  run(client, "BLPOP l 0");
  run(admin, "CONFIG SET timeout 5");
  turn_at(seconds(5));
  EXPECT_FALSE(admin.closed());
  turn_at(seconds(6));
  EXPECT_TRUE(admin.closed());
  EXPECT_FALSE(client.closed() || subscriber.closed());
}

TEST_F(Administration, KillsByAge) {
  turn_at(seconds(10));
  TestClient young(node.hub);
  turn_at(seconds(15));
  EXPECT_EQ(run(admin, "CLIENT KILL MAXAGE 16"), ":0\r\n");
  EXPECT_EQ(run(admin, "CLIENT KILL MAXAGE 15"), ":1\r\n");
  EXPECT_TRUE(client.closed() && !young.closed() && !admin.closed());
}

TEST_F(Administration, ReportsAnotherVersionOnRequest) {
  for (const std::string wrong : {"8", "8.0", "8.0.0.0", "8..0", "8.0.", "8.x.0", "8.256.0"})
    EXPECT_TRUE(run(admin, "CONFIG SET reported-redis-version " + wrong).starts_with("-ERR"));
  EXPECT_EQ(run(admin, "CONFIG SET reported-redis-version 8.2.1"), "+OK\r\n");
  for (const char* command : {"HELLO", "INFO server", "LOLWUT"})
    EXPECT_NE(run(client, command).find("8.2.1"), std::string::npos) << command;
}

TEST_F(Administration, NoEvictIsClosedLast) {
  run(admin, "CLIENT NO-EVICT ON\nCONFIG SET maxmemory-clients 1000");
  const auto leave_unread = [&](TestClient& who, size_t bytes) {
    who.unsent = bytes;
    who.connection().on_sent();
    node.turn();
  };
  leave_unread(admin, 900);
  leave_unread(client, 200);
  EXPECT_TRUE(client.closed() && !admin.closed());
  leave_unread(admin, 1'001);
  EXPECT_TRUE(admin.closed());
}

TEST_F(Administration, MemoryUsageAddsUpToTheDataset) {
  run(client, "SET s " + std::string(5'000, 'x') + "\nRPUSH l a b c");
  const int64_t string = value_of(run(client, "MEMORY USAGE s")).integer;
  EXPECT_TRUE(string > 5'000 && string < 5'200) << string;
  EXPECT_EQ(string + value_of(run(client, "MEMORY USAGE l SAMPLES 0")).integer,
            static_cast<int64_t>(node.gateway.state.memory_bytes()));
}

TEST_F(Administration, AReplyIsNoLargeMultipleOfItsRequest) {
  Command words(2 + 1'025, "client");
  words[0] = "COMMAND";
  for (const char* subcommand : {"INFO", "DOCS"}) {
    words[1] = subcommand;
    EXPECT_THAT(client.call(words), StartsWith("-ERR at most 1024"));
  }
  EXPECT_THAT(run(client, "COMMAND LIST FILTERBY PATTERN " + std::string(1'025, '*')),
              StartsWith("-ERR a filter"));
  const std::string id = " " + std::to_string(admin.connection().info().id);
  EXPECT_EQ(run(client, "CLIENT LIST ID" + id + id), run(client, "CLIENT LIST ID" + id));
}

TEST(Debug, IsOnlyForThoseWhoWereAllowed) {
  for (const DebugAccess access : {DebugAccess::no, DebugAccess::local, DebugAccess::yes}) {
    Settings settings;
    settings.debug_access = access;
    settings.protected_mode = false;
    FakeNode node(settings);
    TestClient near(node.hub), far(node.hub, "192.0.2.1:5");
    near.call({"CONFIG", "SET", "enable-debug-command", "yes"});
    EXPECT_EQ(near.call({"DEBUG", "PROTOCOL", "true"}) == ":1\r\n", access != DebugAccess::no);
    EXPECT_EQ(far.call({"DEBUG", "SLEEP", "0"}) == "+OK\r\n", access == DebugAccess::yes);
    EXPECT_THAT(near.call({"DEBUG", "SLEEP", "61"}), StartsWith("-ERR"));
  }
}

TEST(CommandDocs, SyntaxBecomesStructure) {
  using enum Argument::Type;
  const std::vector<Argument> wanted = {
      {.name = "key"},
      {.type = one_of,
       .optional = true,
       .parts = {{.type = token, .token = "NX"}, {.name = "seconds", .token = "EX"}}},
      {.type = block, .multiple = true, .parts = {{.name = "a"}, {.name = "b"}}},
      {.name = "w", .token = "WEIGHTS", .optional = true, .multiple = true}};
  EXPECT_EQ(parse_arguments("<key> [NX | EX seconds] a b [a b ...] [WEIGHTS w [w ...]]"), wanted);
  EXPECT_TRUE(parse_arguments("[GET a | SET b ...]").at(0).multiple);
}

// A model says what each HELLO, AUTH and RESET may change: a refused one nothing at all.
TEST(Authentication, NoMixtureOfHelloAndAuthGetsInWithoutThePassword) {
  const Command heads = {"HELLO", "HELLO 2", "HELLO 3", "HELLO 3", "HELLO 4", "AUTH", "RESET"};
  const Command parts = {" AUTH default right",
                         " AUTH default wrong",
                         " AUTH other right",
                         " AUTH",
                         " SETNAME n",
                         " SETNAME 'a b'",
                         " SETNAME",
                         " default",
                         " right",
                         " righ",
                         " rightright",
                         " ''"};
  Settings settings;
  settings.password = "right";
  settings.failed_login_rate_per_address = 0;  // the clock stands still
  FakeNode node(settings);
  TestClient client(node.hub);
  const ClientInfo& info = client.connection().info();
  Random random(1);
  int admitted = 0;
  for (int i = 0; i < 5'000; ++i) {
    std::string line = heads[random.next() % heads.size()];
    for (uint64_t n = random.next() % 3; n > 0; --n) line += parts[random.next() % parts.size()];
    const auto before = std::tuple(info.authenticated, info.protocol, info.name);
    if (ask(client, words_of(line)).kind == resp::Value::Kind::error) {
      ASSERT_EQ(std::tuple(info.authenticated, info.protocol, info.name), before) << line;
    } else if (line == "RESET") {
      ASSERT_FALSE(info.authenticated);
    } else if (!std::get<0>(before)) {
      ASSERT_TRUE(line == "AUTH right" || (line + " ").find("AUTH default right ") != line.npos)
          << line;
      ++admitted;
    }
    ASSERT_EQ(client.call({"ACL", "WHOAMI"}).starts_with("-NOAUTH"), !info.authenticated);
  }
  EXPECT_GT(admitted, 50);
}

TEST_F(Administration, AnswersAsRedisDoes) {
  if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
  const auto server = state::RedisServer::start();
  ASSERT_NE(server, nullptr);
  const auto redis = server->connect();
  ASSERT_NE(redis, nullptr);
  const std::pair<std::string, Command> cases[] = {
      {"CLIENT PAUSE", {"", "x", "-1", "1.5", "1 x", "1 ALL x"}},
      {"CLIENT UNBLOCK", {"x", "-1", "99999", "1 x", "1 ERROR x"}},
      {"CLIENT", {"UNPAUSE", "KILL ''", "KILL ADDR ''", "KILL LADDR x"}},
      {"SLOWLOG", {"", "RESET", "GET 0", "GET x", "GET -2", "GET 1 2", "x"}},
      {"LATENCY", {"LATEST", "HISTORY x", "GRAPH x", "RESET", "RESET x", "HISTOGRAM x"}},
      {"MEMORY USAGE", {"", "k", "k SAMPLES", "k SAMPLES x", "k SAMPLES -1", "k x 1"}},
      {"ACL", {"WHOAMI", "USERS", "LIST", "GETUSER default", "GETUSER x", "CAT x"}},
      {"ACL GENPASS", {"0", "4097", "x", "1 2"}},
      {"ACL DRYRUN", {"x get k", "default x", "default get", "default get k"}},
      {"COMMAND GETKEYSANDFLAGS", {"SET k v", "SET k v GET", "LMOVE a b LEFT LEFT", "PING x"}},
      {"COMMAND GETKEYSANDFLAGS", {"BITFIELD k GET u8 0", "ZUNIONSTORE d 2 a b", "ZUNION 3 a"}},
      {"COMMAND LIST FILTERBY", {"PATTERN SLOWLOG|G*", "ACLCAT x"}},
      {"SHUTDOWN", {"x", "ABORT", "ABORT NOW", "SAVE NOSAVE"}},
      {"", {"BGSAVE x", "LOLWUT VERSION x", "REPLICAOF NO ONE"}},
      {"", {"MULTI", "SAVE", "SHUTDOWN", "EXEC"}},
  };
  for (const auto& [head, tails] : cases) {
    for (const std::string& tail : tails) {
      const std::string line = head + " " + tail;
      EXPECT_EQ(run(client, line), redis->ask(words_of(line))) << line;
    }
  }
  const std::string categories_of_7 = redis->ask({"ACL", "CAT"});
  EXPECT_EQ(run(client, "ACL CAT"),
            "*24" + categories_of_7.substr(3) + "$4\r\njson\r\n$6\r\nsearch\r\n$5\r\nbloom\r\n");
}

}  // namespace
}  // namespace coterie::server
