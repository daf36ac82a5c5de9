// The steps of prefix rules, carried out on one keyspace that stands for all groups.
#include "coterie/server/shard/moves/batch_plan.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::shard {
namespace {

class RuleSteps : public ::testing::Test {
 protected:
  RuleSteps() {
    map.groups = {{.id = state::control_group},
                  {.id = GroupId(2), .slots = {{0, 999}, {9'000, 16'383}}},
                  {.id = GroupId(3), .slots = {{1'000, 8'999}}}};
    owners = state::slot_owners(map);
  }

  void put(const std::string& key, int64_t deadline_ms = state::no_deadline) {
    data.keyspace.put(0, state::KeyPlace(key), key, Revision(1), deadline_ms);
    slots[key] = data.keyspace.slot_of(key);
  }
  std::string want(std::string_view verb, std::string_view prefix) {
    const std::string_view args[] = {verb, prefix};
    ReplyBuilder reply;
    state::change_prefixes(data, args, reply);
    return reply.take().text();
  }
  // False: no work is left.
  bool step(uint64_t keys_max) {
    const std::vector<state::PrefixWork> work = state::prefix_work(data);
    if (work.empty()) return false;
    BatchPlan plan = plan_rehash(data.keyspace, work[0], map, {.keys = 4 * keys_max});
    EXPECT_EQ(plan.from, source_of_rehash(plan.rules, work[0], map));
    plan.rehash->rules = state::decode_prefix_rules(state::encode_prefix_rules(plan.rehash->rules));
    data.keyspace.rehash(*plan.rehash, state::SlotSet().set());
    uint64_t moved = 0, wrong = 0;
    for (auto& [key, slot] : slots) {
      const uint16_t old = std::exchange(slot, data.keyspace.slot_of(key));
      wrong += data.keyspace.find(0, state::KeyPlace(key), 0) == nullptr ? 1 : 0;
      if (old == slot) continue;
      ++moved;
      const bool is_locked = plan.rehash->from[old] && plan.slots[slot];
      wrong += is_locked && owners[old] == plan.from && owners[slot] == plan.to ? 0 : 1;
    }
    EXPECT_EQ(wrong, 0u);
    EXPECT_LE(moved, keys_max);
    return !HasFailure();
  }

  state::LogDriver log;
  state::StateData& data = const_cast<state::StateData&>(log.state.data());
  state::ShardMap map;
  std::vector<GroupId> owners;
  std::map<std::string, uint16_t> slots;
};

TEST_F(RuleSteps, AreBoundedAndCanTurnBackAtAnyPoint) {
  for (int i = 0; i < 300; ++i) put((i % 5 == 0 ? "r:" : "q:") + std::to_string(i));
  put("q:{tag}");
  const uint64_t plain = data.keyspace.digest();
  Random random(1);
  for (int round = 0; round < 8; ++round) {
    want(round % 2 == 0 ? "add" : "drop", "q:");
    for (uint64_t left = round == 0 ? 100 : 1 + random.below(8); left > 0 && step(20); --left)
      continue;
  }
  want("add", "q:");
  while (step(20)) continue;
  for (const auto& [key, slot] : slots)
    EXPECT_EQ(slot, state::key_slot(key[0] == 'q' && key != "q:{tag}" ? "q:" : key)) << key;
  want("drop", "q:");
  while (step(20)) continue;
  EXPECT_EQ(data.keyspace.digest(), plain);
  EXPECT_TRUE(data.keyspace.prefix_rules()->prefixes.empty());
}

TEST_F(RuleSteps, KeysOfACrowdedSlotStillExpire) {
  constexpr int keys = state::Keyspace::crowded_keys + 100;
  for (int i = 1; i <= keys; ++i) put("q:" + std::to_string(i), i);
  slots.clear();
  want("add", "q:");
  while (step(keys)) continue;
  ASSERT_TRUE(data.keyspace.deadlines(0).is_apart(state::key_slot("q:")));
  state::Keyspace given_up = data.keyspace;
  given_up.drop_slots(std::vector{state::key_slot("q:")});
  EXPECT_TRUE(given_up.deadlines(0).empty());
  want("drop", "q:");
  step(1'000);
  EXPECT_EQ(data.keyspace.remove_expired(keys, UINT64_MAX), uint64_t{keys});
  EXPECT_EQ(data.keyspace.records(0), 0u);
}

TEST_F(RuleSteps, ASnapshotKeepsARuleThatIsHalfDone) {
  log.run(log.open(1), {"set", "first", "1"});
  for (int i = 0; i < 50; ++i) put("q:" + std::to_string(i));
  want("add", "q:");
  step(20);
  Random random(1);
  const auto loaded = state::load(state::snapshot_of(log.state, random), random);
  ASSERT_TRUE(loaded);
  EXPECT_EQ(loaded->digest(), log.state.digest());
}

TEST_F(RuleSteps, OverlappingRulesAndTooManyAreRefused) {
  EXPECT_EQ(want("add", "a:b:"), ":1\r\n");
  EXPECT_EQ(want("add", "a:b:"), ":0\r\n");
  for (const char* prefix : {"a:", "a:b:c", "", "{a}"})
    EXPECT_EQ(want("add", prefix)[0], '-') << prefix;
  for (size_t i = 1; i < state::prefix_rules_max; ++i)
    ASSERT_EQ(want("add", std::to_string(i) + ":"), ":1\r\n");
  EXPECT_EQ(want("add", "z"), "-ERR a cluster has 256 prefix rules at most\r\n");
}

}  // namespace
}  // namespace coterie::shard
