// Feeds and views of a sharded cluster whose slots move, on a MemoryCluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/moves/testing/mirror_trial.h"

namespace coterie::shard {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(ShardedMirror, EndsWithTheDataOfTheCluster) {
  for (uint64_t seed = 1; seed <= 10; ++seed) EXPECT_EQ(MirrorTrial(seed).run(), "") << seed;
}

TEST(ShardedMirror, FollowsKeysThatPrefixRulesMove) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    MirrorTrial trial(seed);
    trial.changes_rules = true;
    ASSERT_EQ(trial.run(), "") << seed;
    EXPECT_GT(state::version_of(trial.cluster.state(GroupId(3)).data().keyspace.prefix_rules()),
              3u);
  }
}

// "b" and "f" are in group 2, "c" in 3, and "a" and "d" in 4.
class ShardedChanges : public ::testing::Test {
 protected:
  using Words = MirrorTrial::Words;

  state::ReplyValue ask(const Words& words) { return trial_.ask(words); }
  void create() { position_ = ask({"feed", "create", "f", "prefix", ""}).text; }
  Words changes() {
    const state::ReplyValue reply = ask({"feed", "read", "f", position_});
    if (reply.elements.size() != 3) return {reply.shown()};
    position_ = reply.elements[0].text;
    Words all;
    all.reserve(reply.elements[2].elements.size());
    for (const state::ReplyValue& entry : reply.elements[2].elements) {
      const auto field = [&](const char* name) {
        return MirrorTrial::field(entry.elements[1], name);
      };
      all.push_back(field("op") + " " + field("key") + " " + field("end"));
    }
    return all;
  }
  std::string open_view(Words options = {}) {
    options.insert(options.begin(), {"view", "open"});
    return MirrorTrial::field(ask(options), "id");
  }

  MirrorTrial trial_{1};
  MemoryCluster& cluster_ = trial_.cluster;
  std::string position_;
};

TEST_F(ShardedChanges, AReadSeesEveryAcknowledgedWrite) {
  create();
  ask({"mset", "b", "1", "c", "2", "d", "3"});
  EXPECT_EQ(ask({"xlen", "f"}).text, "3");
  ask({"flushall"});
  EXPECT_THAT(changes(), ElementsAre("put b 0", "put c 0", "put d 1", "flush  1"));
  ask({"swapdb", "0", "1"});
  EXPECT_THAT(changes(), ElementsAre("reset  1"));
  EXPECT_EQ(ask({"feed", "create", "f", "prefix", ""}).text, position_);
  cluster_.expect_clean();
}

TEST_F(ShardedChanges, ABlockedReaderIsServed) {
  create();
  const node::Ticket reader = cluster_.submit({"feed", "read", "f", position_, "block", "0"}, 7, 2);
  cluster_.pass(seconds(1));
  EXPECT_EQ(cluster_.reply(reader), "");
  trial_.move(state::SlotSet().set(state::key_slot("f")), GroupId(2), GroupId(3));
  ask({"set", "d", "news"});
  EXPECT_THAT(cluster_.await(reader), HasSubstr("news"));
}

TEST_F(ShardedChanges, OnlyTheFeedWritesItsStream) {
  ask({"set", "f", std::string(10'000, 'x')});
  EXPECT_THAT(ask({"feed", "create", "f", "prefix", ""}).text, StartsWith("EXISTS"));
  ask({"del", "f"});
  create();
  EXPECT_THAT(ask({"mset", "d", "1", "f", "2"}).text, HasSubstr("only the feed may write"));
  EXPECT_EQ(ask({"exists", "d"}).text, "0");
  cluster_.await(cluster_.submit_encoded(state::encoded({"set", "f", "x"}, 1)));
  EXPECT_EQ(ask({"swapdb", "0", "1"}).type, '-');
  EXPECT_EQ(ask({"feed", "list"}).shown(), "*[$f ]");
  ask({"set", "d", "1"});
  EXPECT_EQ(ask({"feed", "drop", "f"}).text, "1");
  EXPECT_EQ(ask({"exists", "f"}).text, "0");
  EXPECT_THAT(changes()[0], StartsWith("-NOFEED"));
  create();
  EXPECT_THAT(changes(), ElementsAre());
  cluster_.expect_clean();
}

TEST_F(ShardedChanges, AFullOutboxOvertakesTheReaders) {
  position_ = ask({"feed", "create", "f", "prefix", "", "maxbytes", "4mb", "whole", "1mb"}).text;
  for (int i = 0; i < 18; ++i) cluster_.run({"set", "d", std::string(1'000'000, 'x')});
  EXPECT_THAT(changes()[0], StartsWith("-OVERTAKEN"));
  position_ = MirrorTrial::field(ask({"view", "open", "feed", "f"}), "position");
  ask({"set", "c", "1"});
  EXPECT_THAT(changes(), ElementsAre("put c 1"));
}

TEST_F(ShardedChanges, AnErrorNamesTheGroupWithoutAMajority) {
  create();
  cluster_.down = GroupId(3);
  EXPECT_THAT(cluster_.run({"feed", "info", "f"}), HasSubstr("group 3"));
}

TEST_F(ShardedChanges, AViewOutlastsAMoveButNotARemoval) {
  ask({"mset", "b", "old", "c", "old"});
  const std::string id = open_view();
  trial_.move(state::SlotSet().set(state::key_slot("b")), GroupId(2), GroupId(3));
  ask({"set", "b", "new"});
  EXPECT_THAT(ask({"view", "get", id, "b", "0"}).shown(), HasSubstr("old"));
  EXPECT_THAT(ask({"view", "scan", id, "9/0"}).text, StartsWith("ERR invalid cursor"));
  trial_.remove(GroupId(2));
  EXPECT_THAT(ask({"view", "scan", id, "0"}).text, StartsWith("VIEWLOST group 2"));
}

TEST_F(ShardedChanges, ALeaseHoldsInAllGroups) {
  ask({"set", "c", "old"});
  const std::string id = open_view({"ttl", "1000"});
  for (int i = 0; i < 3; ++i) {
    cluster_.pass(milliseconds(600));
    EXPECT_EQ(ask({"view", "renew", id}).text, "OK");
  }
  EXPECT_THAT(ask({"view", "get", id, "c", "0"}).shown(), HasSubstr("old"));
  EXPECT_THAT(ask({"view", "list"}).shown(), HasSubstr(id));
  EXPECT_EQ(ask({"once", "me", "1", "view", "close", id}).text, "1");
  EXPECT_THAT(ask({"view", "scan", id, "0"}).text, StartsWith("NOVIEW"));
  EXPECT_EQ(cluster_.state(GroupId(3)).data().views, nullptr);
}

}  // namespace
}  // namespace coterie::shard
