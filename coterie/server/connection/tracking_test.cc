// CLIENT TRACKING in front of a state, whose reads, writes and answers come in any order.
#include "coterie/server/connection/pubsub/tracking.h"

#include <gmock/gmock.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/testing/test_answers.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {
namespace {

using testing::HasSubstr;
using Command = std::vector<std::string>;

const std::string everything = ">2\r\n$10\r\ninvalidate\r\n_\r\n", null = "_\r\n", ok = "+OK\r\n";
std::string invalidation(const Command& keys) {
  return ">2\r\n$10\r\ninvalidate\r\n" + request(keys);
}

struct TrackingNode : StateNode {
  explicit TrackingNode(Command options = {}, Settings settings = {})
      : StateNode(std::move(settings)) {
    reader.call({"HELLO", "3"});
    options.insert(options.begin(), {"CLIENT", "TRACKING", "ON"});
    EXPECT_EQ(reader.call(options), ok);
  }
  // What the reader gets when a client has sent these in one piece.
  std::string after(TestClient& client, const std::vector<Command>& commands) {
    std::string bytes;
    for (const Command& command : commands) bytes += request(command);
    client.send(bytes);
    gateway.run_until_idle(hub);
    return reader.take();
  }
  std::string changing(const std::string& key) { return after(writer, {{"SET", key, "v"}}); }

  TestClient reader{hub}, writer{hub};
};

// Caches every reply until it is told otherwise, as a library does.
struct Cache {
  void take(std::string_view bytes) {
    while (!bytes.empty()) {
      const std::string one(bytes.substr(0, resp::first_reply_bytes(bytes)));
      bytes.remove_prefix(one.size());
      if (one[0] == '>') {
        std::erase_if(values,
                      [&](const auto& value) { return one == invalidation({value.first}); });
        continue;
      }
      const Command command = asked.front();
      asked.pop_front();
      values.erase(command[1]);
      if (command[0] == "GET") values[command[1]] = one;
    }
  }
  std::deque<Command> asked;
  std::map<std::string, std::string> values;
};

TEST(Tracking, NoOrderOfEventsLeavesAnOutdatedValue) {
  const Command modes[] = {{}, {"NOLOOP"}, {"BCAST"}, {"BCAST", "NOLOOP"}};
  size_t checked = 0;
  for (uint64_t seed = 0; seed < 400; ++seed) {
    Random random(seed);
    Settings settings;
    settings.tracking_table_max_keys = 2;
    TrackingNode node(modes[seed % 4], settings);
    StateGateway& gateway = node.gateway;
    Cache cache;
    for (int step = 0; step < 30; ++step) {
      const std::string key = std::to_string(random.below(3));
      if (random.chance(0.2)) node.writer.ask({"INCR", key});
      if (random.chance(0.3))
        node.reader.ask(
            cache.asked.emplace_back(Command{random.chance(0.8) ? "GET" : "INCR", key}));
      if (gateway.reads_waiting() > 0 && random.chance(0.5))
        gateway.serve(random.below(gateway.reads_waiting()));
      if (gateway.log_waiting() > 0 && random.chance(0.5)) gateway.apply_next();
      if (gateway.answers_waiting() > 0 && random.chance(0.4))
        gateway.deliver(random.below(gateway.answers_waiting()));
      node.turn();
    }
    gateway.run_until_idle(node.hub);
    cache.take(node.reader.take());
    for (const auto& [key, value] : cache.values) {
      const std::string_view args[] = {key};
      ASSERT_EQ(value, gateway.state.read(*state::find_command("get"), 0, args).view()) << seed;
      ++checked;
    }
  }
  EXPECT_GT(checked, 200u);
}

TEST(Tracking, TellsOnceAndOnlyOfChangesAfterTheRead) {
  TrackingNode node;
  EXPECT_EQ(node.after(node.reader, {{"SET", "k", "1"}, {"STRLEN", "k"}}), ok + ":1\r\n");
  EXPECT_EQ(node.after(node.reader, {{"INCR", "k"}}), ":2\r\n" + invalidation({"k"}));
  EXPECT_EQ(node.changing("k"), "");
  EXPECT_EQ(node.after(node.writer, {{"FLUSHALL"}}), everything);
  node.after(node.reader, {{"GET", "k"}, {"RESET"}});
  EXPECT_EQ(node.hub.tracking().keys() + node.hub.tracking().clients(), 0u);
}

TEST(Tracking, CachingIsAboutOneCommandOrTransaction) {
  for (const bool in : {true, false}) {
    TrackingNode node({in ? "OPTIN" : "OPTOUT"});
    const Command caching{"CLIENT", "CACHING", in ? "YES" : "NO"};
    node.after(node.reader, {{"GET", "a"},
                             caching,
                             {"GET", "B"},
                             {"GET", "c"},
                             caching,
                             {"MULTI"},
                             {"GET", "D"},
                             {"GET", "E"},
                             {"EXEC"},
                             {"GET", "f"}});
    for (const char* key : {"a", "c", "f"}) EXPECT_EQ(node.changing(key).empty(), in) << key;
    for (const char* key : {"B", "D", "E"}) EXPECT_NE(node.changing(key).empty(), in) << key;
  }
}

TEST(Tracking, BroadcastsByPrefix) {
  TrackingNode node({"BCAST", "PREFIX", "a:", "PREFIX", "b", "NOLOOP"});
  EXPECT_EQ(node.after(node.writer, {{"MSET", "a:1", "", "a", "", "a:2", "", "b", ""}}),
            invalidation({"a:1", "a:2"}) + invalidation({"b"}));
  EXPECT_EQ(node.after(node.reader, {{"PSETEX", "b", "5", "v"}}), ok);
  node.gateway.pass(5);
  EXPECT_EQ(node.reader.take(), invalidation({"b"}));
  Command many{"CLIENT", "TRACKING", "ON", "BCAST"}, one = many;
  for (size_t i = 0; i < Tracking::prefixes_max; ++i)
    many.insert(many.end(), {"PREFIX", std::to_string(10'000 + i)});
  one.insert(one.end(), {"PREFIX", std::string(Tracking::prefix_bytes_max + 1, 'x')});
  EXPECT_THAT(node.reader.call(many), HasSubstr("at most"));
  EXPECT_THAT(node.reader.call(one), HasSubstr("at most"));
}

TEST(Tracking, AClientIsToldWhenItsRedirectionHasLeft) {
  TrackingNode node;
  TestClient listener(node.hub);
  node.after(node.reader, {{"CLIENT", "TRACKING", "ON", "REDIRECT",
                            std::to_string(listener.connection().info().id)},
                           {"GET", "k"}});
  listener.leave();
  EXPECT_THAT(node.changing("k"), HasSubstr("tracking-redir-broken"));
  EXPECT_THAT(node.reader.call({"CLIENT", "INFO"}), HasSubstr(" flags=tR "));
}

TEST(Tracking, ASnapshotInvalidatesAllBehindTheRepliesButNotBehindABlockedCommand) {
  TrackingNode node;
  node.reader.send(request({"GET", "k"}) + request({"BLPOP", "q", "0"}));
  node.hub.key_activity()->list(state::KeyAccess::Kind::state_replaced);
  node.hub.on_key_accesses();
  node.gateway.run_until_idle(node.hub);
  EXPECT_EQ(node.reader.take(), null + everything);
}

TEST(Tracking, ItsMemoryIsBounded) {
  Settings settings;
  settings.tracking_table_bytes_max = 1'000;
  TrackingNode node({}, settings);
  const std::string large(Tracking::delayed_bytes_max, 'k');
  EXPECT_TRUE(node.after(node.reader, {{"GET", large}}) == null + invalidation({large}));
  EXPECT_TRUE(node.after(node.reader, {{"EXISTS", large, large + "2"}}) == ":0\r\n" + everything);
  EXPECT_EQ(node.hub.tracking().keys(), 0u);
}

}  // namespace
}  // namespace coterie::server
