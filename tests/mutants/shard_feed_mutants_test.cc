// The planted bugs of feeds and views in a sharded cluster.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/moves/testing/mirror_trial.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::shard {
namespace {

using ShardFeedMutants = MutantTest;

TEST_F(ShardFeedMutants, AMirrorFindsThem) {
  for (const char* name :
       {"shard-feed-passes-open-transaction", "shard-feed-flush-repeated",
        "shard-feed-ends-in-halves", "shard-feed-ordered-by-group", "shard-feed-clock-not-carried",
        "shard-feed-rules-stay-behind", "shard-feed-read-without-collecting",
        "shard-feed-outboxes-not-in-snapshot"}) {
    ASSERT_TRUE(choose_mutant(name));
    uint64_t seed = 1;
    while (seed <= 40 && MirrorTrial(seed).run().empty()) ++seed;
    EXPECT_LE(seed, 40u) << name;
  }
}

// Each of these is true of a correct cluster. "b" is in group 2.
bool tells_of_a_full_outbox(MirrorTrial& trial) {
  const std::string position =
      trial.ask({"feed", "create", "f", "prefix", "", "maxbytes", "8mb"}).text;
  for (int i = 0; i < 17; ++i) trial.cluster.run({"set", "b", std::string(1'000'000, 'x')});
  return trial.ask({"feed", "read", "f", position}).text.starts_with("OVERTAKEN");
}

bool keeps_a_group_with_entries(MirrorTrial& trial) {
  trial.ask({"feed", "create", "f", "prefix", ""});
  trial.cluster.down = GroupId(4);  // so nothing is collected
  trial.ask({"set", "b", "1"});
  for (int tries = 0; tries < 20; ++tries) {  // the first ones may meet the locks of the handover
    if (trial.retire(GroupId(2))) return false;
  }
  trial.cluster.down = {};
  trial.remove(GroupId(2));
  return trial.ask({"xlen", "f"}).text == "1";
}

// So many keys have expired that "b" is removed only when the transaction holds it, which then sets it.
bool puts_an_expiry_before_the_next_write(MirrorTrial& trial) {
  MemoryCluster& cluster = trial.cluster;
  const std::string position = trial.ask({"feed", "create", "f", "prefix", "b"}).text;
  for (int i = 0; i < 100; ++i) cluster.run({"set", "{b}" + std::to_string(i), "", "px", "1000"});
  cluster.run({"set", "b", "old", "px", "1001"});
  cluster.submit({"mset", "a", "new", "b", "new"});
  do {
    cluster.log(GroupId(2)).now_ms += 2'000;
  } while (cluster.step());
  const auto entries = trial.ask({"feed", "read", "f", position}).elements.at(2).elements;
  return entries.size() == 3 && MirrorTrial::field(entries.back().elements.at(1), "value") == "new";
}

bool keeps_a_view(MirrorTrial& trial) {
  trial.ask({"set", "b", "old"});
  const std::string id = MirrorTrial::field(trial.ask({"view", "open", "ttl", "1000"}), "id");
  trial.ask({"view", "renew", id, "ttl", "60000"});
  trial.move(state::SlotSet().set(state::key_slot("b")), GroupId(2), GroupId(3));
  trial.cluster.pass(seconds(2));
  return trial.ask({"view", "get", id, "b", "0"}).shown().find("old") != std::string::npos;
}

TEST_F(ShardFeedMutants, ScenariosFindTheOthers) {
  const std::pair<const char*, bool (*)(MirrorTrial&)> cases[] = {
      {"shard-feed-loses-silently", tells_of_a_full_outbox},
      {"shard-feed-retires-with-entries", keeps_a_group_with_entries},
      {"shard-feed-expiry-after-holder", puts_an_expiry_before_the_next_write},
      {"shard-view-renewed-in-one-group", keeps_a_view},
      {"shard-view-follows-the-map", keeps_a_view}};
  for (const auto& [name, holds] : cases) {
    choose_mutant("");
    MirrorTrial correct(1), faulty(1);
    EXPECT_TRUE(holds(correct)) << name;
    ASSERT_TRUE(choose_mutant(name));
    EXPECT_FALSE(holds(faulty)) << name;
  }
}

}  // namespace
}  // namespace coterie::shard
