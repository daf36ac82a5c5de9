// A client may write all of its pipeline before it reads the first reply. Whatever the sizes of
// requests, replies, socket buffers and limits: it gets all replies in order, or is closed at a
// limit that it has reached. Nothing stands still.
#include <gmock/gmock.h>

#include "coterie/server/connection/testing/flow_control_client.h"

namespace coterie::server {
namespace {

using testing::AllOf;
using testing::HasSubstr;

bool gateway_works(StateNode& node, Random& random) {
  StateGateway& gateway = node.gateway;
  bool any = false;
  for (uint64_t i = 1 + random.below(8); i > 0; --i) {
    if (gateway.log_waiting() > 0) any = true, gateway.apply_next();
    if (gateway.reads_waiting() > 0) any = true, gateway.serve(0);
    if (gateway.answers_waiting() > 0) any = true, gateway.deliver(0);
  }
  return any;
}

using Clients = std::vector<std::unique_ptr<PipelineClient>>;

void run_until_nothing_moves(StateNode& node, const Clients& clients, Random& random) {
  int64_t ms = 0;
  for (int still = 0; still < 3;) {
    bool moved = false;
    for (const auto& client : clients) moved |= client->client_works();
    for (const auto& client : clients) moved |= client->server_reads();
    moved |= node.hub.has_work();
    node.hub.turn({Instant{0} + milliseconds(++ms), {}});
    moved |= gateway_works(node, random);
    for (const auto& client : clients) moved |= client->server_sends();
    still = moved ? 0 : still + 1;
  }
}

TEST(FlowControl, EveryPipelineGetsItsRepliesOrIsClosedAtALimitThatItReached) {
  size_t completed = 0, closed = 0;
  for (uint64_t seed = 1; seed <= 600; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Random random(seed);
    const bool tight = random.chance(0.3);
    Settings settings;
    settings.limits = draw_limits(random, tight);
    std::vector<std::string> lines;
    settings.warn = [&](const std::string& line) { lines.push_back(line); };
    StateNode node(settings);
    std::vector<std::string> expected;
    Clients clients;
    for (uint64_t i = 1 + random.below(3); i > 0; --i) {
      const Commands commands = draw_commands(random, "key" + std::to_string(i));
      std::string pipeline;
      for (const auto& words : commands) pipeline += request(words);
      expected.push_back(without_ids(answers_to(commands)));
      const PipelineClient::Way way{draw_size(random, 1, 14), draw_size(random, 1, 14),
                                    draw_size(random, 1, 12), random.chance(0.7)};
      clients.push_back(std::make_unique<PipelineClient>(node.hub, way, std::move(pipeline)));
    }
    run_until_nothing_moves(node, clients, random);
    for (size_t i = 0; i < clients.size(); ++i) {
      const std::string received = without_ids(clients[i]->received);
      if (clients[i]->gone()) {
        ASSERT_TRUE(tight) << "closed without need";
        ++closed;
        continue;
      }
      ASSERT_TRUE(clients[i]->has_written_all()) << clients[i]->state(node.hub);
      // One that is larger than may ever wait is an error in its place.
      if (tight && received.find("-ERR the reply has ") != received.npos) continue;
      ASSERT_TRUE(same(received, expected[i])) << clients[i]->state(node.hub);
      ++completed;
    }
    ASSERT_EQ(node.hub.counters().output_limit_closed, lines.size());
    for (const std::string& line : lines)
      EXPECT_THAT(line,
                  AllOf(HasSubstr("client 127.0.0.1:50001 closed: "), HasSubstr("the limit is")));
    for (const auto& client : clients) client->leave();
    ASSERT_EQ(node.hub.clients().memory_bytes(), 0u) << "all that was counted is gone";
    ASSERT_EQ(node.hub.clients().input().total_bytes(), 0u);
  }
  EXPECT_GT(completed, 600u);
  EXPECT_GT(closed, 30u);
}

// --- Each bound for itself.

struct FlowControlLimits : testing::Test {
  FlowControlLimits() {
    settings.warn = [this](const std::string& line) { lines.push_back(line); };
  }
  static void turns_for(FakeNode& node, Duration time) {
    const Instant end = node.hub.now().monotonic + time;
    while (node.hub.now().monotonic < end)
      node.hub.turn({node.hub.now().monotonic + milliseconds(100), {}});
  }
  Settings settings;
  std::vector<std::string> lines;
};

TEST_F(FlowControlLimits, AClientThatReadsNothingIsReadUntilItsLimit) {
  settings.limits.output_bytes_max = 100'000;
  FakeNode node(settings);
  TestClient client(node.hub);
  for (int i = 0; i < 99; ++i) {
    client.ask({"ECHO", std::string(992, 'x')});  // 1,000 bytes with its header and line ends
    ASSERT_TRUE(client.connection().wants_input()) << i;
  }
  EXPECT_GE(node.hub.clients().memory_bytes(), 99'000u);
  client.ask({"ECHO", std::string(2'000, 'x')});
  EXPECT_TRUE(client.closed());
  EXPECT_TRUE(client.connection().cut_off());
  EXPECT_EQ(node.hub.clients().memory_bytes(), 0u);
  EXPECT_THAT(lines, testing::ElementsAre(
                         AllOf(HasSubstr("client 127.0.0.1:50000 closed: it has not read 101"),
                               HasSubstr("bytes of replies; the limit is 100000 bytes"))));
}

TEST_F(FlowControlLimits, RepliesThatWaitForAnEarlierOneCount) {
  settings.limits.output_bytes_max = 1'000;
  FakeNode node(settings);
  TestClient client(node.hub);
  client.send("GET a\r\nGET b\r\nGET c\r\n");
  const std::string reply = "$600\r\n" + std::string(600, 'x') + "\r\n";
  node.gateway.answer(1, reply);
  EXPECT_FALSE(client.closed());
  node.gateway.answer(2, reply);
  EXPECT_TRUE(client.closed());
}

TEST_F(FlowControlLimits, OfAllClientsTheOneWithTheMostIsClosed) {
  settings.limits.clients_bytes_max = 10'000;
  FakeNode node(settings);
  TestClient a(node.hub), b(node.hub, "127.0.0.1:50002"), c(node.hub);
  a.ask({"ECHO", std::string(3'000, 'x')});
  b.ask({"MULTI"});
  b.ask({"SET", "k", std::string(4'000, 'x')});
  c.ask({"ECHO", std::string(2'000, 'x')});
  node.turn();
  EXPECT_FALSE(a.closed() || b.closed() || c.closed());
  c.ask({"ECHO", std::string(1'500, 'x')});
  node.turn();
  EXPECT_TRUE(b.closed());
  EXPECT_FALSE(a.closed() || c.closed());
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_THAT(lines[0], AllOf(HasSubstr("client 127.0.0.1:50002 closed: 4"),
                              HasSubstr("for all clients together; the limit is 10000 bytes")));
}

TEST_F(FlowControlLimits, AnExplicitLimitForAllClientsHoldsEvenIfItEqualsTheDefault) {
  settings.limits.output.total_bytes_max = 100'000;
  FakeNode node(settings);
  TestClient admin(node.hub), slow(node.hub);
  EXPECT_EQ(admin.call({"CONFIG", "SET", "maxmemory-clients", "2gb"}), "+OK\r\n");
  slow.ask({"ECHO", std::string(200'000, 'x')});
  turns_for(node, seconds(2));
  EXPECT_FALSE(slow.closed());
  EXPECT_EQ(admin.call({"CONFIG", "SET", "maxmemory-clients", "0"}), "+OK\r\n");
  EXPECT_THAT(admin.call({"CONFIG", "GET", "maxmemory-clients"}), HasSubstr("\r\n2147483648\r\n"));
  turns_for(node, seconds(2));
  EXPECT_TRUE(slow.closed());
}

TEST_F(FlowControlLimits, ARewrittenFileTellsTheAutomaticLimitFromAnExplicitOne) {
  std::string written;
  settings.rewrite_file = [&](const auto& values) -> Result<void> {
    for (const ParameterValue& value : values) {
      if (value.name == "maxmemory-clients") written = value.text + (value.is_default ? "" : "!");
    }
    return {};
  };
  FakeNode node(settings);
  TestClient admin(node.hub);
  for (const auto& [given, expected] : {std::pair{"2gb", "2147483648!"}, {"0", "0"}}) {
    admin.call({"CONFIG", "SET", "maxmemory-clients", given});
    EXPECT_EQ(admin.call({"CONFIG", "REWRITE"}), "+OK\r\n");
    EXPECT_EQ(written, expected);
  }
}

class ShortOfRoom : public FlowControlLimits {
 protected:
  static Settings small() {
    Settings small;
    small.limits.output = {.total_bytes_max = 100'000, .window_bytes = 20'000, .free_bytes = 1'000};
    return small;
  }
  static void leave_unread(TestClient& client, size_t bytes) {
    client.ask({"ECHO", std::string(bytes, 'x')});
  }
  FakeNode node{small()};
  TestClient slow{node.hub}, other{node.hub};
};

TEST_F(ShortOfRoom, OnlyAClientThatIsBehindWaitsAndOnlyUntilItReads) {
  leave_unread(slow, 60'000);
  slow.ask({"GET", "a"});
  other.ask({"GET", "b"});
  turns_for(node, seconds(10));
  EXPECT_THAT(node.gateway.lines(), testing::ElementsAre("read: get b"));
  EXPECT_TRUE(slow.connection().wants_input());
  slow.take();
  slow.connection().on_sent();
  turns_for(node, milliseconds(100));
  EXPECT_THAT(node.gateway.lines(), testing::ElementsAre("read: get b", "read: get a"));
}

// It may wait on another connection for what this one does.
TEST_F(ShortOfRoom, AClientThatNeverReadsGoesOnInTheEnd) {
  leave_unread(slow, 60'000);
  slow.ask({"RPUSH", "done", "1"});
  turns_for(node, seconds(16));
  EXPECT_THAT(node.gateway.lines(), testing::ElementsAre("log: rpush done 1"));
  EXPECT_FALSE(slow.closed());
}

TEST_F(ShortOfRoom, CriticalPressureStopsAllAndThenClosesOneThatDoesNotRead) {
  TestClient reader(node.hub);
  leave_unread(slow, 15'000);
  leave_unread(reader, 20'000);
  node.gateway.pressure = node::MemoryPressure::critical;
  turns_for(node, milliseconds(500));
  other.ask({"GET", "b"});
  EXPECT_TRUE(node.gateway.asked.empty());
  EXPECT_FALSE(slow.closed());
  reader.connection().on_sent();
  turns_for(node, milliseconds(800));
  EXPECT_TRUE(slow.closed());
  EXPECT_FALSE(reader.closed());
  EXPECT_EQ(node.gateway.asked.size(), 1u);
}

TEST_F(ShortOfRoom, PressureLowersTheBoundsOfRequests) {
  node.gateway.pending = node.hub.limits().pending_bytes_max / 2;
  node.turn();
  EXPECT_TRUE(other.connection().wants_input());
  node.gateway.pressure = node::MemoryPressure::high;
  node.turn();
  EXPECT_FALSE(other.connection().wants_input());

  node.gateway.pending = 0;
  node.turn();
  slow.send("*1\r\n$30000000\r\n" + std::string(size_t{17} << 20, 'x'));
  EXPECT_EQ(other.connection().input_bytes_wanted(), SIZE_MAX);
  node.gateway.pressure = node::MemoryPressure::critical;
  node.turn();
  EXPECT_EQ(other.connection().input_bytes_wanted(), node.hub.limits().input.free_bytes + 1);
}

TEST(ReplyForecast, LearnsWhatACommandAnswersForKeysOfASize) {
  constexpr uint16_t hget = 1, hgetall = 2;
  ReplyForecast forecast;
  const ReplyForecast::Guess first = forecast.guess(hget, 900'000);
  EXPECT_EQ(first.bytes, 900'000u);
  forecast.learn(first, 20);
  EXPECT_EQ(forecast.guess(hget, 800'000).bytes, 20u);
  EXPECT_EQ(forecast.guess(hget, 9'000'000).bytes, 9'000'000u);
  EXPECT_EQ(forecast.guess(hgetall, 900'000).bytes, 900'000u);
  forecast.learn(first, 5'000);
  EXPECT_EQ(forecast.guess(hget, 900'000).bytes, 5'000u);
}

// The same program may hold the other connection, and write there once all is written here.
TEST_F(FlowControlLimits, WhatFollowsACommandThatWaitsIsReadToo) {
  settings.limits.held_input_bytes_max = 1'000;
  settings.limits.input.total_bytes_max = 5'000;
  settings.limits.blocked_input_bytes_max = 100'000;
  StateNode node(settings);
  const std::string following = request({"ECHO", std::string(900, 'x')});
  std::string pipeline = request({"BLPOP", "q", "0"});
  for (int i = 0; i < 50; ++i) pipeline += following;
  PipelineClient waiting(node.hub, {}, pipeline);
  Random random(1);
  for (int i = 0; i < 200 && !waiting.has_written_all(); ++i) {
    waiting.client_works();
    waiting.server_reads();
    node.turn();
    gateway_works(node, random);
  }
  ASSERT_TRUE(waiting.has_written_all());
  TestClient other(node.hub);
  other.ask({"RPUSH", "q", "now"});
  node.gateway.run_until_idle(node.hub);
  for (int i = 0; i < 1'000; ++i) {
    waiting.server_reads();
    node.turn();
    waiting.server_sends();
    waiting.client_works();
  }
  EXPECT_EQ(waiting.received.size(),
            std::string("*2\r\n$1\r\nq\r\n$3\r\nnow\r\n").size() + 50 * 908);
}

TEST_F(FlowControlLimits, WhatFollowsACommandThatWaitsHasALimit) {
  settings.limits.blocked_input_bytes_max = 1'000;
  FakeNode node(settings);
  TestClient client(node.hub);
  client.send("BLPOP q 0\r\n");
  client.ask({"ECHO", std::string(900, 'x')});
  EXPECT_FALSE(client.closed());
  client.ask({"ECHO", std::string(900, 'x')});
  EXPECT_TRUE(client.closed());
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_THAT(lines[0], HasSubstr("behind a command that waits; the limit is 1000 bytes"));
}

TEST_F(FlowControlLimits, AReplyThatCannotBeDeliveredIsAnError) {
  settings.limits.output_bytes_max = 1'000;
  FakeNode node(settings);
  TestClient client(node.hub);
  client.send("GET a\r\nPING\r\n");
  node.gateway.answer(0, "$2000\r\n" + std::string(2'000, 'x') + "\r\n");
  EXPECT_EQ(client.take(),
            "-ERR the reply has 2009 bytes, and at most 1000 are sent: ask for less at a time. The "
            "command has been carried out\r\n+PONG\r\n");
}

}  // namespace
}  // namespace coterie::server
