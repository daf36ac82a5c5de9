// ONCE and FENCE with more names than their tables hold.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/requests/once.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;
using Fate = OnceTable::Fate;

constexpr uint64_t smallest_table = 4u << 20;  // five records fit into a bucket
constexpr int64_t hour_ms = 3'600'000;

uint16_t bucket_of(const std::string& name) {
  return FingerprintTable::bucket_of(FingerprintTable::fingerprint_of(name));
}

// Names that all fall into bucket 0, so that a few of them fill it.
Words colliding(const std::string& prefix, size_t count) {
  Words names;
  std::string name = prefix + "00000000";
  while (names.size() < count) {
    for (size_t digit = name.size() - 1; ++name[digit] > '9'; --digit) name[digit] = '0';
    if (bucket_of(name) == 0) names.push_back(name);
  }
  return names;
}

const Words& orders() {
  static const Words names = colliding("order:", 60);
  return names;
}

class ManyNames : public testing::Test {
 protected:
  ManyNames() { log.acknowledge_all = true; }

  std::string run(const Words& words) { return log.run(words); }
  std::string once(const std::string& client, uint64_t number = 1) {
    return run({"once", client, std::to_string(number), "incr", "paid"});
  }
  std::string fence(const std::string& resource, uint64_t token) {
    return run({"fence", resource, std::to_string(token), "exists", "k"});
  }
  // One command for each of so many new names, a thousand to an entry. Returns the errors.
  uint64_t use_names(const std::string& command, uint64_t count) {
    uint64_t errors = 0;
    while (count > 0) {
      std::vector<std::string> commands;
      for (; count > 0 && commands.size() < 1'000; --count) {
        const std::string number = std::to_string(++names);
        commands.push_back(
            encoded({command, "name:" + number, command == "once" ? "1" : number, "exists", "k"}));
      }
      errors += log.run_together(commands);
      EXPECT_EQ(log.effects.replies.size(), commands.size());
    }
    return errors;
  }
  void go_through_a_snapshot() {
    State loaded = log.reloaded();
    EXPECT_EQ(loaded.data().once.memory_bytes(), log.state.data().once.memory_bytes());
    EXPECT_EQ(loaded.data().fences.memory_bytes(), log.state.data().fences.memory_bytes());
    log.state = std::move(loaded);
  }
  void begin_at_level(uint16_t level) {
    log = SessionDriver(level);
    log.acknowledge_all = true;
  }

  SessionDriver log;
  uint64_t names = 0;
};

TEST_F(ManyNames, ARepeatedOnceIsNotExecutedAgainAfterMoreNamesThanTheTableHolds) {
  EXPECT_EQ(once("payer"), ":1\r\n");
  EXPECT_EQ(use_names("once", Limits::once_clients_max + 500), 0u);
  go_through_a_snapshot();
  log.now_ms += 365 * 24 * hour_ms;
  EXPECT_TRUE(once("payer").starts_with("-ONCEEXPIRED"));
  EXPECT_EQ(once("payer", 2), ":2\r\n") << "a lasting name goes on with its next number";
  EXPECT_TRUE(once("payer").starts_with("-ONCEEXPIRED"));
}

TEST_F(ManyNames, Level4ForgetsTheClientAsItAlwaysDid) {
  begin_at_level(4);
  EXPECT_NE(run({"#8", "once-memory", "4mb"}).find("no such setting"), std::string::npos);
  EXPECT_EQ(once("payer"), ":1\r\n");
  use_names("once", Limits::once_clients_max);
  EXPECT_EQ(once("payer"), ":2\r\n");
}

TEST_F(ManyNames, OnceRefusesNewNamesRatherThanForgetEarly) {
  ASSERT_EQ(run({"#8", "once-memory", "4mb"}), "+OK\r\n");
  for (size_t i = 0; i < 8; ++i) ASSERT_EQ(once(orders()[i])[0], ':');
  use_names("once", Limits::once_clients_max);
  EXPECT_TRUE(once(orders()[8]).starts_with("-ONCEFULL"));
  for (size_t i = 0; i < 8; ++i) EXPECT_TRUE(once(orders()[i]).starts_with("-ONCEEXPIRED"));
  EXPECT_EQ(once(orders()[0], 2), ":9\r\n") << "a known name needs no room";
  log.now_ms += hour_ms - 1;
  EXPECT_TRUE(once(orders()[8]).starts_with("-ONCEFULL"));
  log.now_ms += 60'000;
  EXPECT_EQ(once(orders()[8]), ":10\r\n") << "the table does not stay full";
}

TEST(RetiredClients, StayWithinTheirMemoryAndAreRememberedForTheRetentionTime) {
  const OnceRetention retention{smallest_table, hour_ms};
  constexpr int64_t names = 500'000, names_an_hour = 80'000;
  const Reply reply = reply_ok();
  OnceTable table;
  int64_t refused = 0;
  std::vector<bool> executed(names);
  for (int64_t i = 0; i < names; ++i) {
    const int64_t now_ms = i * hour_ms / names_an_hour;
    const std::string name = std::to_string(i);
    executed[static_cast<size_t>(i)] = table.has_room_for(name, now_ms, retention);
    if (executed[static_cast<size_t>(i)]) {
      table.keep(name, 1, reply, now_ms, retention);
    } else {
      ++refused;
    }
    if (i % 16 != 0 || i < names_an_hour || !executed[static_cast<size_t>(i - names_an_hour)])
      continue;
    ASSERT_NE(table.ask(std::to_string(i - names_an_hour), 1, now_ms).fate, Fate::fresh) << i;
  }
  EXPECT_LT(refused, names / 50);
  EXPECT_LT(table.retired().memory_bytes(), 2 * smallest_table);
  EXPECT_LT(table.retired().size(), 330'000u);
}

TEST_F(ManyNames, FenceTakesMoreResourcesThanLevel4) {
  EXPECT_EQ(use_names("fence", Limits::fence_resources_max + 500), 0u);
  go_through_a_snapshot();
  EXPECT_TRUE(fence("name:7", 6).starts_with("-STALETOKEN"));
  EXPECT_EQ(fence("name:7", 7), ":0\r\n");
  EXPECT_EQ(fence("name:new", 1), ":0\r\n");
}

TEST_F(ManyNames, ATableThatLevel4FilledTakesNewResourcesAtLevel5) {
  begin_at_level(4);
  EXPECT_EQ(use_names("fence", Limits::fence_resources_max + 1), 1u);
  log.feature_level = 5;
  EXPECT_EQ(fence("one more", 5), ":0\r\n");
  EXPECT_EQ(fence("name:7", 8), ":0\r\n");
  go_through_a_snapshot();
  EXPECT_TRUE(fence("name:7", 7).starts_with("-STALETOKEN"));
  EXPECT_TRUE(fence("one more", 4).starts_with("-STALETOKEN"));
  log.feature_level = 19;
  EXPECT_TRUE(fence("name:7", 7).starts_with("-STALETOKEN"));
  EXPECT_EQ(log.state.data().fences.named().size(), 0u);
  EXPECT_EQ(fence("name:7", 8), ":0\r\n");
}

TEST_F(ManyNames, AStaleTokenOfADroppedResourceDoesNotPass) {
  ASSERT_EQ(run({"#8", "fence-memory", "4mb"}), "+OK\r\n");
  const std::string& holder = orders()[0];
  const std::string& stray = orders()[1];
  ASSERT_EQ(fence(stray, INT64_MAX), ":0\r\n");
  for (size_t i = 2; i < 58; ++i) {
    ASSERT_EQ(fence(holder, 1), ":0\r\n") << "an old token that is in use stays valid";
    ASSERT_EQ(fence(orders()[i], 100 + i), ":0\r\n") << "the stray token is not the floor";
  }
  ASSERT_LE(log.state.data().fences.size(), 5u);
  go_through_a_snapshot();
  for (size_t i = 2; i < 58; ++i)
    EXPECT_TRUE(fence(orders()[i], 99 + i).starts_with("-STALETOKEN")) << i;
  EXPECT_TRUE(fence(stray, INT64_MAX - 1).starts_with("-STALETOKEN"));
  EXPECT_NE(fence(orders()[58], 5).find("no longer kept"), std::string::npos);
  EXPECT_EQ(fence(orders()[58], 200), ":0\r\n");
  EXPECT_EQ(fence("invoice:1", 1), ":0\r\n") << "another family has its own floor";
}

TEST_F(ManyNames, ALoweredLimitShrinksTheTable) {
  for (size_t i = 0; i < orders().size(); ++i) fence(orders()[i], 100 + i);
  FenceTable table = log.state.data().fences;
  for (uint64_t i = 0; i < 400'000; ++i) table.raise("job:" + std::to_string(i), i, 64u << 20);
  const uint64_t before = table.size();
  for (uint64_t step = 0; step < 4'096; ++step) table.shrink(step, smallest_table);
  EXPECT_LT(table.size(), before - 55);
  EXPECT_LE(table.memory_bytes(), 2 * smallest_table + 4'096);
  for (size_t i = 0; i < orders().size(); ++i)
    EXPECT_GE(table.threshold(orders()[i]).token, 100 + i);
}

// Locks that are never given back, a thousand to an entry.
TEST_F(ManyNames, ExpiredKeysDoNotPileUpUnderASteadyLoad) {
  for (const uint16_t level : {uint16_t{4}, uint16_t{5}}) {
    begin_at_level(level);
    for (int entry = 0; entry < 20; ++entry, ++log.now_ms) {
      std::vector<std::string> commands;
      while (commands.size() < 1'000)
        commands.push_back(encoded({"set", "lock:" + std::to_string(++names), "me", "px", "2"}));
      log.run_together(commands);
    }
    EXPECT_EQ(log.state.data().keyspace.records(0), level == 5 ? 2'000u : 20'000u - 18 * 64);
  }
}

// More families than have a floor of their own, and tokens of all magnitudes.
TEST(FenceThreshold, IsNeverBelowWhatAResourceHasSeen) {
  Random random(7);
  FenceTable table;
  const auto name_of = [](uint64_t i) {
    std::string name;
    for (uint64_t family = i % 6'000; family > 0; family /= 26)
      name += static_cast<char>('a' + family % 26);
    return name + ":" + std::to_string(i);
  };
  std::vector<uint64_t> seen(400'000);
  for (uint64_t step = 0; step < 500'000; ++step) {
    const uint64_t i = step < seen.size() ? step : random.below(seen.size());
    const std::string name = name_of(i);
    const uint64_t least = table.threshold(name).token;
    ASSERT_GE(least, seen[i]) << name;
    seen[i] = least + random.below(uint64_t{2} << random.below(40));
    table.raise(name, seen[i], smallest_table);
  }
  EXPECT_LT(table.size(), 300'000u);
  EXPECT_LT(table.memory_bytes(), 3 * smallest_table);
}

TEST(FenceFamily, IsTheNameUpToTheLastSeparatorBeforeADigit) {
  EXPECT_EQ(fence_family_name("order:17"), "order:");
  EXPECT_EQ(fence_family_name("lock:order:17:paid"), "lock:order:");
  EXPECT_EQ(fence_family_name("job-fa3e-77"), "job-");
  EXPECT_EQ(fence_family_name("payment"), "");
  EXPECT_EQ(fence_family_name("17:order"), "");
}

}  // namespace
}  // namespace coterie::state
