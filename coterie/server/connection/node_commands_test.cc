// CONFIG, INFO, ROLE, COMMAND and COTERIE: what a node reports of itself.
#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/testing/test_answers.h"

namespace coterie::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

using Info = FakeNodeAndClient;
using Role = FakeNodeAndClient;
using Command = FakeNodeAndClient;
using CoterieCommand = FakeNodeAndClient;

TEST(Config, ShowsWhatTheNodeWasToldAtItsStart) {
  Settings settings;
  settings.config = [] {
    return ConfigTable{{"appendfsync", "everysec"}, {"request-timeout", "10s"}};
  };
  FakeNode node(settings);
  TestClient client(node.hub);
  EXPECT_EQ(shown(client, {"CONFIG", "GET", "maxmemory-policy"}),
            "[\"maxmemory-policy\", \"noeviction\"]");
  EXPECT_EQ(shown(client, {"CONFIG", "GET", "APPEND*"}),
            "[\"appendfsync\", \"everysec\", \"appendonly\", \"yes\"]");
  EXPECT_EQ(shown(client, {"CONFIG", "GET", "save", "request-t*"}),
            "[\"request-timeout\", \"10s\", \"save\", \"\"]");
  EXPECT_EQ(shown(client, {"CONFIG", "GET", "nosuch"}), "[]");
  client.call({"HELLO", "3"});
  EXPECT_EQ(shown(client, {"CONFIG", "GET", "save"}), "{\"save\": \"\"}");
  EXPECT_THAT(shown(client, {"CONFIG", "SET", "appendonly", "no"}),
              StartsWith("(error) ERR CONFIG SET failed"));
  EXPECT_THAT(shown(client, {"CONFIG", "REWRITE"}),
              StartsWith("(error) ERR The server is running without a"));
}

TEST(Config, ResetsTheCounters) {
  FakeNode node;
  TestClient client(node.hub);
  client.call({"PING"});
  EXPECT_EQ(shown(client, {"CONFIG", "RESETSTAT"}), "OK");
  EXPECT_EQ(node.hub.counters().connections_accepted, 0u);
  EXPECT_LT(node.hub.traffic().output_bytes(), 10u);
}

node::NodeStatus some_status() {
  node::NodeStatus status;
  status.node = NodeId(2);
  status.process_id = 123;
  status.cluster = "c0ffee";
  status.replica = "beef";
  status.role = "follower";
  status.leader = NodeId(1);
  status.term = Term(7);
  status.commit = Index(41), status.applied = Index(40), status.first = Index(5),
  status.last = Index(42);
  status.keys = 3;
  status.databases = {{2, 1}, {0, 0}, {1, 0}};
  status.data_bytes = 1'024;
  status.memory = {.allocated_bytes = 2'048,
                   .allocated_peak_bytes = 4'096,
                   .resident_bytes = 3'072,
                   .machine_bytes = 1u << 30,
                   .allocator = "jemalloc"};
  status.ready = true;
  status.members = {
      {NodeId(1), "h1:7579", "h1:7379", "h1:7479", true, true, Index(0), false, false, Index(0)},
      {NodeId(2), "h2:7579", "h2:7379", "h2:7479", true, false, Index(0), false, false, Index(0)}};
  return status;
}

TEST_F(Info, HasWhatClientsLookForAndTheTruth) {
  node.gateway.current = some_status();
  const std::string all = ask(client, {"INFO"}).text;
  for (const std::string line :
       {"redis_version:7.4.0",
        "redis_mode:standalone",
        "process_id:123",
        "connected_clients:1",
        "used_memory:2048",
        "used_memory_human:2.00K",
        "used_memory_rss:3072",
        "used_memory_peak:4096",
        "used_memory_peak_perc:50.00%",
        "mem_counted_for_evict:1024",
        "total_system_memory_human:1.00G",
        "maxmemory:0",
        "maxmemory_policy:noeviction",
        "mem_fragmentation_ratio:1.50",
        "mem_fragmentation_bytes:1024",
        "mem_allocator:jemalloc",
        "aof_enabled:1",
        "role:master",
        "connected_slaves:0",
        "db0:keys=2,expires=1,avg_ttl=0",
        "db2:keys=1,expires=0,avg_ttl=0",
        "raft_role:follower",
        "leader:1",
        "term:7",
        "commit:41",
        "applied:40",
        "member1:peer=h1:7579,resp=h1:7379,http=h1:7479,voter=1,connected=1,match=0"}) {
    EXPECT_THAT(all, HasSubstr("\r\n" + line + "\r\n"));
  }
  for (const std::string section : {"Server", "Clients", "Memory", "Persistence", "Stats",
                                    "Replication", "Cluster", "Keyspace", "Coterie"}) {
    EXPECT_THAT(all, HasSubstr("# " + section + "\r\n"));
    const std::string alone = ask(client, {"INFO", section}).text;
    EXPECT_THAT(alone, StartsWith("# " + section));
    EXPECT_EQ(std::count(alone.begin(), alone.end(), '#'), 1);
  }
  EXPECT_THAT(ask(client, {"INFO", "server", "CLIENTS"}).text, HasSubstr("\r\n\r\n# Clients\r\n"));
  EXPECT_THAT(ask(client, {"INFO", "everything"}).text, HasSubstr("# Coterie"));
  EXPECT_EQ(ask(client, {"INFO", "nosuch"}).text, "");
  client.call({"HELLO", "3"});
  EXPECT_THAT(client.call({"INFO"}), StartsWith("="));
}

TEST_F(Info, TheDatasetIsWhatIsAllocatedWhateverTheEstimate) {
  node.gateway.current = some_status();
  node.gateway.current.data_bytes = 2'000'000'000;
  node.gateway.current.memory.allocated_bytes = 1'000'000'000;
  node.gateway.current.log_bytes = 250'000'000;
  EXPECT_THAT(ask(client, {"INFO", "memory"}).text, HasSubstr("used_memory_dataset_perc:75.00%"));
}

// As in the simulator: what is not known is left out, and nothing depends on this process.
TEST_F(Info, WithoutAProcessOfItsOwnMemoryIsTheEstimate) {
  node.gateway.current.data_bytes = 100;
  node.gateway.current.memory = {.allocated_bytes = 100, .allocated_peak_bytes = 100};
  const std::string text = ask(client, {"INFO", "memory"}).text;
  EXPECT_THAT(text, StartsWith("# Memory\r\nused_memory:100\r\n"));
  EXPECT_THAT(text, ::testing::Not(::testing::ContainsRegex("rss|allocator|system|fragmentation")));
}

TEST_F(Info, SaysLoadingWhileTheNodeHasNoData) {
  node.gateway.current.role = "starting";
  EXPECT_THAT(ask(client, {"INFO", "persistence"}).text, HasSubstr("\r\nloading:1\r\n"));
  node.gateway.current.role = "follower";
  EXPECT_THAT(ask(client, {"INFO", "persistence"}).text, HasSubstr("\r\nloading:0\r\n"));
}

TEST_F(Info, MeasuresTheRate) {
  for (int i = 0; i < 50; ++i) client.call({"PING"});
  node.hub.turn({.monotonic = Instant{500'000'000}, .wall = {}});
  node.hub.turn({.monotonic = Instant{2'000'000'000}, .wall = {}});
  EXPECT_THAT(ask(client, {"INFO", "stats"}).text, HasSubstr("instantaneous_ops_per_sec:25\r\n"));
}

TEST_F(Role, IsMasterOnEveryNode) {
  node.gateway.current = some_status();
  EXPECT_EQ(shown(client, {"ROLE"}), "[\"master\", 40, []]");
}

TEST_F(Command, DescribesTheTable) {
  const resp::Value all = ask(client, {"COMMAND"});
  EXPECT_EQ(static_cast<int64_t>(all.elements.size()), ask(client, {"COMMAND", "COUNT"}).integer);
  size_t with_subcommands = 0;
  for (const resp::Value& row : all.elements)
    with_subcommands += 1 + row.elements[9].elements.size();
  EXPECT_EQ(ask(client, {"COMMAND", "LIST"}).elements.size(), with_subcommands);
  EXPECT_EQ(ask(client, {"COMMAND", "INFO"}), all);
  EXPECT_THAT(shown(client, {"COMMAND", "INFO", "get", "nosuch"}),
              StartsWith("[[\"get\", 2, [readonly, fast], 1, 1, 1, [@read, @string, @fast], [], "
                         "[[\"flags\", [RO, access]"));
  EXPECT_THAT(shown(client, {"COMMAND", "INFO", "del"}), HasSubstr("[@keyspace, @write, @slow]"));
  EXPECT_THAT(shown(client, {"COMMAND", "INFO", "get", "nosuch"}), HasSubstr(", nil]"));
  EXPECT_THAT(shown(client, {"COMMAND", "DOCS", "GET"}),
              StartsWith("[\"get\", [\"summary\", \"The value of a key.\""));
  EXPECT_EQ(ask(client, {"COMMAND", "DOCS"}).elements.size(), all.elements.size() * 2);
  EXPECT_THAT(shown(client, {"COMMAND", "DOCS", "set"}),
              HasSubstr("[\"name\", \"key\", \"type\", \"key\""));
  EXPECT_EQ(shown(client, {"COMMAND", "DOCS", "nosuch"}), "[]");
  EXPECT_EQ(shown(client, {"COMMAND", "LIST", "FILTERBY", "PATTERN", "setn*"}), "[\"setnx\"]");
  EXPECT_THAT(shown(client, {"COMMAND", "LIST", "FILTERBY", "ACLCAT", "list"}),
              HasSubstr("\"lpush\""));
  EXPECT_THAT(shown(client, {"COMMAND", "LIST", "FILTERBY", "ACLCAT", "KEYSPACE"}),
              HasSubstr("\"rename\""));
  EXPECT_EQ(shown(client, {"COMMAND", "LIST", "FILTERBY", "MODULE", "json"}), "[]");
  EXPECT_EQ(shown(client, {"COMMAND", "LIST", "FILTERBY", "x", "y"}), "(error) ERR syntax error");
  EXPECT_EQ(shown(client, {"COMMAND", "GETKEYS", "MSET", "a", "1", "b", "2"}), "[\"a\", \"b\"]");
  EXPECT_EQ(shown(client, {"COMMAND", "GETKEYS", "BLPOP", "a", "b", "0"}), "[\"a\", \"b\"]");
  EXPECT_EQ(shown(client, {"COMMAND", "GETKEYS", "PING"}),
            "(error) ERR The command has no key arguments");
  EXPECT_EQ(shown(client, {"COMMAND", "GETKEYS", "NOSUCH"}),
            "(error) ERR Invalid command specified");
  EXPECT_EQ(shown(client, {"COMMAND", "GETKEYS", "GET"}),
            "(error) ERR Invalid number of arguments specified for command");
}

TEST_F(CoterieCommand, StatusIsJson) {
  node.gateway.current = some_status();
  const auto status = boost::json::parse(ask(client, {"COTERIE", "STATUS"}).text).as_object();
  EXPECT_EQ(status.at("id").as_int64(), 2);
  EXPECT_EQ(status.at("pid").as_int64(), 123);
  EXPECT_EQ(status.at("alive").as_bool(), true);
  EXPECT_EQ(status.at("role").as_string(), "follower");
  EXPECT_EQ(status.at("leader").as_int64(), 1);
  EXPECT_EQ(status.at("term").as_int64(), 7);
  EXPECT_EQ(status.at("commit").as_int64(), 41);
  EXPECT_EQ(status.at("applied").as_int64(), 40);
  EXPECT_EQ(status.at("last").as_int64(), 42);
  EXPECT_EQ(status.at("resp").as_string(), "h2:7379");
  EXPECT_EQ(status.at("http").as_string(), "h2:7479");
  EXPECT_EQ(status.at("keys").as_int64(), 3);
  EXPECT_EQ(status.at("members").as_array().size(), 2u);
  node.gateway.current.leader = NodeId{};
  EXPECT_THAT(ask(client, {"COTERIE", "STATUS"}).text, HasSubstr("\"leader\":null"));
}

// All keys may have to be read for it, in the thread that serves everybody.
TEST_F(CoterieCommand, TheDigestIsComputedOnlyWhenAskedFor) {
  node.gateway.current = some_status();
  for (const std::vector<std::string>& cheap : std::vector<std::vector<std::string>>{
           {"COTERIE", "STATUS"}, {"INFO"}, {"INFO", "everything"}, {"ROLE"}}) {
    EXPECT_THAT(client.call(cheap), Not(HasSubstr("digest"))) << cheap[0];
  }
  EXPECT_EQ(node.gateway.digests_asked, 0);
  EXPECT_THAT(shown(client, {"COTERIE", "STATUS", "digest"}),
              HasSubstr("\"state_digest\":\"0000000000abcdef\""));
  EXPECT_EQ(node.gateway.digests_asked, 1);
  EXPECT_EQ(shown(client, {"COTERIE", "STATUS", "NOW"}), "(error) ERR syntax error");
  EXPECT_EQ(shown(client, {"COTERIE", "STATUS", "DIGEST", "NOW"}), "(error) ERR syntax error");
  EXPECT_EQ(node.gateway.digests_asked, 1);
}

TEST_F(CoterieCommand, TransfersLeadership) {
  node.gateway.current = some_status();
  EXPECT_THAT(shown(client, {"COTERIE", "TRANSFER", "3"}),
              StartsWith("(error) ERR this node does not lead"));
  node.gateway.current.leader = NodeId(2);
  EXPECT_EQ(shown(client, {"COTERIE", "TRANSFER"}), "OK");
  EXPECT_THAT(node.gateway.transfers, ElementsAre(3u, 0u));
  EXPECT_THAT(shown(client, {"COTERIE", "TRANSFER", "x"}),
              StartsWith("(error) ERR a node is a number"));
  EXPECT_THAT(shown(client, {"COTERIE", "TRANSFER", "1", "2"}),
              StartsWith("(error) ERR wrong number"));
}

}  // namespace
}  // namespace coterie::server
