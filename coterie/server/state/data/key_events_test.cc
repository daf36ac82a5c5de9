// Keyspace notifications: those of random commands beside redis-server's, and those of expiry.
#include <chrono>
#include <map>

#include <gmock/gmock.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_command_maker.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using Words = LogDriver::Words;
using Events = std::map<std::string, Words>;  // by channel

Events events_of(const LogDriver& log) {
  Events events;
  for (const Published& one : log.effects.published) {
    if (one.channel.view().starts_with("__key"))
      events[one.channel.text()].push_back(one.message.text());
  }
  return events;
}

Events events_of(RedisConnection& subscriber) {
  Events events;
  subscriber.send({"PING"});
  while (true) {
    const ReplyValue message = ReplyValue::parse(subscriber.receive());
    if (message.elements.size() != 4) return events;
    events[message.elements[2].text].push_back(message.elements[3].text);
  }
}

TEST(KeyEvents, AreThoseOfRedis) {
  if (!RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
  const auto server = RedisServer::start();
  ASSERT_NE(server, nullptr);
  const auto redis = server->connect(), subscriber = server->connect();
  redis->ask({"CONFIG", "SET", "notify-keyspace-events", "Kg$lshztn"});
  subscriber->ask({"PSUBSCRIBE", "__key*"});
  LogDriver log;
  log.acknowledge_all = true;
  log.now_ms = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  const SessionId session = log.open(1);
  log.run(session, {"#8", "notify-keyspace-events", "Kg$lshztn"});
  size_t compared = 0;
  for (uint64_t seed = 0; seed < 40; ++seed) {
    std::vector<Words> commands{{"FLUSHALL"}};
    RedisCommandMaker maker(seed);
    for (int i = 0; i < 400; ++i) maker.add(commands);
    for (const Words& words : commands) {
      const CommandDefinition* command =
          command_table().find(std::vector<std::string_view>(words.begin(), words.end()));
      if (command == nullptr || (command->flags & flag_write) == 0) continue;
      // Within a transaction nothing waits.
      log.run(session, words_of_exec({words}));
      redis->ask_all({{"MULTI"}, words, {"EXEC"}});
      const Events theirs = events_of(*subscriber);
      EXPECT_EQ(events_of(log), theirs) << testing::PrintToString(words);
      compared += theirs.size();
    }
  }
  EXPECT_GT(compared, 1'000u);
}

TEST(KeyEvents, EveryExpiryIsToldOnceAlsoWhenACommandComesFirst) {
  LogDriver log;
  Activity activity;
  log.state.report_to(&activity);
  const SessionId session = log.open(1);
  log.run(session, {"#8", "notify-keyspace-events", "KAn"});
  for (uint64_t i = 0; i < Limits::expired_removed_per_entry_max; ++i)
    log.run(session, {"psetex", std::to_string(i), "1", "v"});
  for (const char* key : {"a", "b", "c", "d"}) log.run(session, {"psetex", key, "2", "v"});
  log.now_ms += 2;
  log.run(session, words_of_exec({{"set", "a", "v"}, {"sadd", "b", "v"}, {"del", "c"}}));
  Events events = events_of(log);
  EXPECT_EQ(events["__keyspace@0__:a"], (Words{"expired", "new", "set"}));
  EXPECT_EQ(events["__keyspace@0__:b"], (Words{"expired", "new", "sadd"}));
  EXPECT_EQ(events["__keyspace@0__:c"], Words{"expired"});
  log.stamp(log.now_ms);
  EXPECT_EQ(events_of(log), (Events{{"__keyspace@0__:d", {"expired"}}}));
  EXPECT_EQ(activity.counters.expired, Limits::expired_removed_per_entry_max + 4);
}

}  // namespace
}  // namespace coterie::state
