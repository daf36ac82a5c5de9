// What is answered without the state, compared byte by byte with a real redis-server where one is
// installed.
#include <span>

#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/testing/redis_server.h"

namespace coterie::server {
namespace {

using Script = std::vector<std::vector<std::string>>;

// Each script runs on a connection that RESET has made new.
const Script scripts[] = {
    {{"PING"}, {"PING", "a"}, {"PING", "a", "b"}, {"ECHO", "a"}, {"ECHO"}, {"ECHO", "a", "b"}},
    {{"foo"},
     {"foo", "a", "b"},
     {"FOO", "", "x y"},
     {"foo", std::string(200, 'x'), "y"},
     {"f\r\noo"},
     {std::string(300, 'z')}},
    {{"GET"},
     {"get", "a", "b"},
     {"Set", "a"},
     {"mset"},
     {"SELECT"},
     {"EXEC", "x"},
     {"MULTI", "x"},
     {"WATCH"}},
    {{"SELECT", "15"},
     {"SELECT", "16"},
     {"SELECT", "-1"},
     {"SELECT", "x"},
     {"SELECT", "99999999999"},
     {"SELECT", "01"}},
    {{"AUTH", "x"},
     {"AUTH", "default", "x"},
     {"AUTH", "nobody", "x"},
     {"AUTH", "a", "b", "c"},
     {"AUTH"}},
    {{"HELLO", "1"},
     {"HELLO", "4"},
     {"HELLO", "x"},
     {"HELLO", "2", "what"},
     {"HELLO", "2", "AUTH", "a"},
     {"HELLO", "2", "AUTH", "nobody", "x"},
     {"HELLO", "2", "SETNAME", "a b"},
     {"HELLO", "2", "SETNAME"}},
    {{"EXEC"}, {"DISCARD"}, {"UNWATCH"}, {"MULTI"}, {"MULTI"}, {"WATCH", "a"}, {"EXEC"}},
    {{"MULTI"}, {"foo"}, {"PING"}, {"EXEC"}, {"EXEC"}},
    {{"MULTI"},
     {"GET"},
     {"DISCARD"},
     {"MULTI"},
     {"PING"},
     {"ECHO", "a"},
     {"SELECT", "3"},
     {"SELECT", "33"},
     {"EXEC"}},
    {{"MULTI"}, {"EXEC"}, {"MULTI"}, {"CLIENT", "what"}, {"EXEC"}},
    {{"MULTI"}, {"PING", "a", "b"}, {"UNWATCH"}, {"READONLY", "x"}, {"DISCARD"}},
    {{"CLIENT"},
     {"CLIENT", "what"},
     {"CLIENT", "SETNAME"},
     {"CLIENT", "SETNAME", "a b"},
     {"CLIENT", "SETNAME", "me"},
     {"CLIENT", "GETNAME"},
     {"CLIENT", "SETNAME", ""},
     {"CLIENT", "GETNAME"},
     {"client", "getname", "x"}},
    {{"CLIENT", "KILL", "1.2.3.4:5"},
     {"CLIENT", "KILL", "ID", "x"},
     {"CLIENT", "KILL", "ID", "0"},
     {"CLIENT", "KILL", "ID", "99999"},
     {"CLIENT", "KILL", "WHAT", "x"},
     {"CLIENT", "KILL", "TYPE", "x"},
     {"CLIENT", "KILL", "ID", "1", "x"},
     {"CLIENT", "KILL", "USER", "nobody"}},
    {{"CLIENT", "NO-EVICT", "x"},
     {"CLIENT", "NO-EVICT", "ON"},
     {"CLIENT", "REPLY", "x"},
     {"CLIENT", "REPLY", "ON"}},
    {{"CLIENT", "LIST", "TYPE", "x"},
     {"CLIENT", "LIST", "ID", "x"},
     {"CLIENT", "LIST", "ID", "99999"},
     {"CLIENT", "LIST", "x"},
     {"CLIENT", "LIST", "TYPE", "replica"}},
    {{"CONFIG"},
     {"CONFIG", "what"},
     {"CONFIG", "GET"},
     {"CONFIG", "GET", "nosuch"},
     {"CONFIG", "GET", "maxmemory-policy"},
     {"CONFIG", "GET", "MaxMemory"},
     {"CONFIG", "SET", "x"},
     {"CONFIG", "RESETSTAT"},
     {"CONFIG", "RESETSTAT", "x"}},
    {{"CONFIG", "SET", "nosuch", "1"},
     {"CONFIG", "SET", "hz", "1", "hz"},
     {"CONFIG", "SET", "hz", "x"},
     {"CONFIG", "SET", "hz", "-1"},
     {"CONFIG", "SET", "hz", "1", "HZ", "2"},
     {"CONFIG", "SET", "maxmemory", "-1"},
     {"CONFIG", "SET", "maxmemory", "1tb"},
     {"CONFIG", "SET", "maxmemory-policy", "x"},
     {"CONFIG", "SET", "daemonize", "yes"},
     {"CONFIG", "SET", "dynamic-hz", "1"},
     {"CONFIG", "SET", "notify-keyspace-events", "Q"},
     {"CONFIG", "SET", "maxmemory", "3Gb", "save", "x"},
     {"CONFIG", "GET", "maxmemory"},
     {"MULTI"},
     {"CONFIG", "SET", "maxmemory", "3Gb"},
     {"EXEC"},
     {"CONFIG", "GET", "maxmemory"},
     {"CONFIG", "SET", "maxmemory", "0"},
     {"CONFIG", "REWRITE"}},
    {{"CLIENT", "TRACKINGINFO"},
     {"CLIENT", "GETREDIR"},
     {"CLIENT", "CACHING", "YES"},
     {"CLIENT", "TRACKING", "x"},
     {"CLIENT", "TRACKING", "ON", "REDIRECT", "x"},
     {"CLIENT", "TRACKING", "ON", "REDIRECT", "99999"},
     {"CLIENT", "TRACKING", "ON", "PREFIX", "a"},
     {"CLIENT", "TRACKING", "ON", "OPTIN", "OPTOUT"},
     {"CLIENT", "TRACKING", "ON", "OPTIN", "BCAST"},
     {"CLIENT", "TRACKING", "ON", "OPTIN", "NOLOOP"},
     {"CLIENT", "TRACKING", "ON", "OPTOUT"},
     {"CLIENT", "TRACKING", "ON", "BCAST"},
     {"CLIENT", "CACHING", "NO"},
     {"CLIENT", "CACHING", "YES"},
     {"CLIENT", "TRACKINGINFO"},
     {"CLIENT", "TRACKING", "OFF"},
     {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a", "PREFIX", "ab"},
     {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "b", "PREFIX", "a"},
     {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "ab"},
     {"CLIENT", "TRACKINGINFO"},
     {"CLIENT", "TRACKING", "OFF"}},
    {{"COMMAND", "what"},
     {"COMMAND", "COUNT", "x"},
     {"COMMAND", "GETKEYS"},
     {"COMMAND", "GETKEYS", "MSET", "a", "1", "b", "2"},
     {"COMMAND", "INFO", "nosuch"},
     {"COMMAND", "INFO", "get", "lrange", "hget"},
     {"COMMAND", "DOCS", "nosuch"},
     {"COMMAND", "LIST", "x"},
     {"COMMAND", "LIST", "FILTERBY", "MODULE", "x"}},
    {{"ROLE", "x"}, {"INFO", "nosuch"}, {"READONLY", "x"}, {"RESET", "x"}},
    {{"SUBSCRIBE", "a"},
     {"GET", "a"},
     {"PING"},
     {"PING", "x"},
     {"ECHO", "x"},
     {"CLIENT", "ID"},
     {"foo"},
     {"MULTI"},
     {"HELLO", "3"},
     {"UNSUBSCRIBE", "a"},
     {"UNSUBSCRIBE"},
     {"PING"}},
    {{"PSUBSCRIBE", "a*"},
     {"SUBSCRIBE", "a*"},
     {"PUNSUBSCRIBE"},
     {"UNSUBSCRIBE"},
     {"PUNSUBSCRIBE", "x"}},
    {{"SUBSCRIBE", "a"},
     {"SSUBSCRIBE", "a"},
     {"SSUBSCRIBE", "a"},
     {"UNSUBSCRIBE"},
     {"GET", "a"},
     {"SUNSUBSCRIBE", "b"},
     {"SUNSUBSCRIBE"},
     {"SUNSUBSCRIBE"},
     {"SPUBLISH", "a", "m"},
     {"PUBSUB", "SHARDNUMSUB", "a"},
     {"PUBSUB", "SHARDCHANNELS"}},
    {{"WAIT", "0", "0"},
     {"WAIT", "-1", "0"},
     {"WAIT", "x", "0"},
     {"WAIT", "0", "x"},
     {"WAIT", "0", "-1"},
     {"MULTI"},
     {"WAIT", "1", "0"},
     {"EXEC"}},
    {{"FAILOVER"}, {"FAILOVER", "x"}, {"FAILOVER", "TIMEOUT", "0"}, {"FAILOVER", "TO", "a"}},
    {{"RESET"}, {"MULTI"}, {"RESET"}, {"EXEC"}},
    {{"SUBSCRIBE", "a"}, {"EXEC"}, {"EXEC", "x"}, {"DISCARD"}},
};

std::string readable(const std::vector<std::string>& words) {
  std::string out;
  for (const std::string& word : words) out += word.substr(0, 40) + " ";
  return out;
}

// The scripts run on one node and one server, each over a new connection.
void expect_same_as(state::Oracle oracle, std::span<const Script> all) {
  if (!state::RedisServer::installed(oracle))
    GTEST_SKIP() << state::RedisServer::why_skipped(oracle);
  const auto redis = state::RedisServer::start(oracle);
  ASSERT_NE(redis, nullptr);
  StateNode node;
  for (const Script& script : all) {
    TestClient client(node.hub);
    const auto link = redis->connect();
    for (const auto& words : script)
      EXPECT_EQ(node.call(client, words), link->ask(words)) << readable(words);
  }
}

TEST(ComparedWithRedis, AnswersAreTheSame) { expect_same_as(state::Oracle::debian, scripts); }

TEST(ComparedWithRedis, SoAreThoseOfRedis8ToWhatIsNewer) {
  const Script script = {{"CLIENT", "KILL", "MAXAGE", "x"},
                         {"CLIENT", "KILL", "MAXAGE", "0"},
                         {"CLIENT", "KILL", "MAXAGE", "-1"},
                         {"CLIENT", "KILL", "MAXAGE", "1000", "SKIPME", "no"},
                         {"CLIENT", "SETINFO", "lib-name", "a"},
                         {"CLIENT", "SETINFO", "lib-ver", "a b"},
                         {"CLIENT", "SETINFO", "what", "a"},
                         {"CLIENT", "NO-TOUCH", "ON"},
                         {"CLIENT", "NO-TOUCH", "x"},
                         {"CONFIG", "GET", "max-new-connections-per-cycle"},
                         {"HELLO", "4"},
                         {"EVAL", "return redis.call('publish', 'nobody', 'm')", "0"}};
  expect_same_as(state::Oracle::redis_8, {&script, 1});
}

TEST(ComparedWithRedis, SoAreThoseOfValkeyToClientCapa) {
  const Script script = {
      {"CLIENT", "CAPA"}, {"CLIENT", "CAPA", "redirect"}, {"CLIENT", "CAPA", "what", "redirect"}};
  expect_same_as(state::Oracle::valkey, {&script, 1});
}

// Commands of which some have no reply, or several: all that comes is compared.
const Script streams[] = {
    {{"CLIENT", "REPLY", "OFF"},
     {"SUBSCRIBE", "a", "b"},
     {"PING"},
     {"GET", "x"},
     {"UNSUBSCRIBE", "a"},
     {"PSUBSCRIBE", "c*"},
     {"PUNSUBSCRIBE"},
     {"UNSUBSCRIBE"},
     {"UNSUBSCRIBE"},
     {"SUBSCRIBE"},
     {"foo"}},
    {{"HELLO", "3"},
     {"CLIENT", "REPLY", "OFF"},
     {"SUBSCRIBE", "a"},
     {"PING"},
     {"UNSUBSCRIBE"},
     {"PUNSUBSCRIBE"},
     {"HELLO", "2"}},
    {{"CLIENT", "REPLY", "SKIP"},
     {"SUBSCRIBE", "a"},
     {"PING"},
     {"UNSUBSCRIBE", "a"},
     {"CLIENT", "REPLY", "SKIP"},
     {"UNSUBSCRIBE", "a"},
     {"PING"},
     {"CLIENT", "REPLY", "SKIP"},
     {"CLIENT", "REPLY", "SKIP"},
     {"PING"},
     {"PING"}},
    {{"HELLO", "3"}, {"CLIENT", "REPLY", "SKIP"}, {"SUBSCRIBE", "a"}, {"PING"}, {"UNSUBSCRIBE"}},
    {{"CLIENT", "REPLY", "SKIP"}, {"MULTI"}, {"PING"}, {"EXEC"}},
    {{"CLIENT", "REPLY", "OFF"}, {"RESET"}, {"PING"}},
    {{"HSET", "h", "f", "v"},
     {"MULTI"},
     {"HGETALL", "h"},
     {"GET", "none"},
     {"HELLO", "3"},
     {"HGETALL", "h"},
     {"GET", "none"},
     {"LPOP", "none", "3"},
     {"EXEC"},
     {"HGETALL", "h"}},
    {{"HELLO", "3"},
     {"MULTI"},
     {"HGETALL", "h"},
     {"HELLO", "2"},
     {"HGETALL", "h"},
     {"HELLO", "9"},
     {"HELLO", "3", "SETNAME", "x"},
     {"GET", "none"},
     {"HELLO", "2"},
     {"EXEC"},
     {"GET", "none"}},
    {{"MULTI"}, {"HELLO", "3"}, {"EXEC"}, {"GET", "none"}, {"MULTI"}, {"EXEC"}},
    {{"WATCH", "w"}, {"SET", "w", "1"}, {"MULTI"}, {"HELLO", "3"}, {"EXEC"}, {"GET", "none"}},
};

// HELLO tells the version and the connection's number.
std::string without_identity(std::string reply) {
  for (const std::string_view field : {"$7\r\nversion\r\n", "$2\r\nid\r\n"}) {
    for (size_t at = 0; (at = reply.find(field, at)) != reply.npos;) {
      at += field.size();
      reply.erase(at, reply.find(field[1] == '7' ? "$5\r\nproto" : "$4\r\nmode", at) - at);
    }
  }
  return reply;
}

TEST(ComparedWithRedis, SoIsAllThatComesWithoutRepliesAndWhenTheProtocolChanges) {
  if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
  const auto redis = state::RedisServer::start();
  ASSERT_NE(redis, nullptr);
  StateNode node;
  for (const Script& script : streams) {
    TestClient client(node.hub);
    const auto link = redis->connect();
    for (const auto& words : script) {
      link->send(words);
      client.ask(words);
      node.gateway.run_until_idle(node.hub);
    }
    for (const auto& words : Script{{"CLIENT", "REPLY", "ON"}, {"ECHO", "end"}}) {
      link->send(words);
      client.ask(words);
    }
    std::string expected;
    while (!expected.ends_with("$3\r\nend\r\n")) {
      const std::string reply = link->receive();
      ASSERT_FALSE(reply.empty());
      expected += reply;
    }
    EXPECT_EQ(without_identity(client.take()), without_identity(expected)) << readable(script[0]);
  }
}

}  // namespace
}  // namespace coterie::server
