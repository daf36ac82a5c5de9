// Feeds, views and watches of a sharded cluster whose slots move, on a MemoryCluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/moves/testing/mirror_trial.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/view_leases.h"

namespace coterie::shard {
namespace {

using ::testing::Each;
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

  state::Guard watch(const std::string& key) {
    return {0, key, state::seen(cluster_.state(cluster_.owner_of(key)).data(), 0, key)};
  }
  // Within one group, in one commit, with locks, and as a read. "b" is where the guard's key is.
  Words exec_in_each_way(const state::Guard& guard) {
    Words replies;
    for (const Words& words :
         {Words{"del", "{b}x"}, {"del", "{b}x", "d"}, {"renamenx", "d", "{b}x"}, {"exists", "d"}}) {
      const std::string reply = cluster_.exec({words}, {guard});
      replies.push_back(reply.substr(0, 2));
    }
    return replies;
  }
  void move_b(uint64_t to) {
    trial_.move(state::SlotSet().set(state::key_slot("b")), cluster_.owner_of("b"), GroupId(to));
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

TEST_F(ShardedChanges, AReadRightBehindTheCreationSeesTheWritesBeforeIt) {
  cluster_.submit({"feed", "create", "f", "prefix", ""});
  cluster_.submit({"set", "d", "1"});
  EXPECT_EQ(cluster_.run({"xlen", "f"}), ":1\r\n");
}

TEST_F(ShardedChanges, ANodeThatHasNotHeardOfTheFeedSeesEveryAcknowledgedWrite) {
  const auto ask_lagging_node = [&](const std::vector<std::string>& pipeline) {
    ask({"feed", "drop", "f"});
    node::StateSnapshot before = cluster_.node(2).snapshot(state::control_group);
    create();
    cluster_.run({"set", "d", "news"});
    cluster_.node(2).old_control = std::move(before);
    node::Ticket last = 0;
    for (const std::string& request : pipeline) last = cluster_.submit_encoded(request, 7, 2);
    return cluster_.await(last);
  };
  using state::encoded;
  const Words length{"xlen", "f"};
  EXPECT_EQ(ask_lagging_node({encoded(length)}), ":1\r\n");
  EXPECT_THAT(ask_lagging_node({encoded({"dump", "f"})}), HasSubstr("news"));
  EXPECT_THAT(ask_lagging_node({encoded({"xread", "streams", "f", "c", "0", "0"})}),
              HasSubstr("news"));
  // Through one log, without locks, with locks, and prepared.
  EXPECT_EQ(ask_lagging_node({encoded_transaction({{"del", "b"}, length})}), "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(ask_lagging_node({encoded_transaction({{"exists", "c"}, length})}),
            "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(ask_lagging_node({encoded_transaction({{"del", "c"}, length})}), "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(ask_lagging_node({encoded({"del", "c"}), encoded({"del", "a"}), encoded({"del", "c"}),
                              encoded_transaction({{"del", "b"}, length})}),
            "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(ask_lagging_node({encoded({"eval", "return redis.call('xlen', KEYS[1])", "1", "f"})}),
            ":1\r\n");
  cluster_.expect_clean();
}

TEST_F(ShardedChanges, AnOrdinaryStreamNeedsNoNewsOfFeeds) {
  ask({"xadd", "b", "1-1", "field", "value"});
  node::StateSnapshot before = cluster_.node(2).snapshot(state::control_group);
  create();
  cluster_.node(2).old_control = std::move(before);
  cluster_.down = state::control_group;
  EXPECT_EQ(cluster_.await(cluster_.submit({"xlen", "b"}, 7, 2)), ":1\r\n");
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

TEST_F(ShardedChanges, AllOutboxesOfANodeShareTheWorkingMemory) {
  for (uint64_t group = 1; group <= 5; ++group) cluster_.set_ceiling(GroupId(group), 16'000'000);
  cluster_.pass(seconds(1));
  const std::string quiet = ask({"feed", "create", "quiet", "prefix", "{b}rare"}).text;
  for (const char* name : {"g", "h"}) ask({"feed", "create", name, "prefix", ""});
  create();
  cluster_.down = GroupId(4);  // so nothing is collected
  cluster_.run({"set", "{b}rare", "1"});
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(cluster_.run({"set", i % 2 == 0 ? "b" : "c", std::string(10'000, 'x')}), "+OK\r\n");
    uint64_t bytes = 0;
    for (const uint64_t group : {2, 3}) {
      for (const auto& [feed, outbox] : cluster_.state(GroupId(group)).data().shard->outboxes)
        bytes += outbox.bytes;
    }
    ASSERT_LE(bytes, state::working_bytes(cluster_.state(GroupId(2)).data()) / 3) << i;
  }
  cluster_.down = {};
  cluster_.pass(seconds(11));
  EXPECT_THAT(changes()[0], StartsWith("-OVERTAKEN"));
  EXPECT_THAT(ask({"feed", "read", "quiet", quiet}).shown(), HasSubstr("{b}rare"));
}

TEST_F(ShardedChanges, OneChunkOfEachGroupFitsIntoTheWorkingMemory) {
  state::StateData data = cluster_.state(GroupId(2)).data();
  data.settings.memory_ceiling = 16'000'000;
  state::budget_for_write(data).shares.groups_on_node = 1;
  state::shard_for_write(data).data_groups = 20;
  const auto kept_of = [&](size_t bytes) {
    const state::FeedName feed{0, std::to_string(bytes)};
    state::add_to_outbox(data, feed, {1, {}, 0, Payload::copy_of(std::string(bytes, 'x'))}, 0);
    return data.shard->outboxes.at(feed).chunks.size();
  };
  EXPECT_EQ(kept_of(190'000), 1u);
  EXPECT_EQ(kept_of(210'000), 0u);
}

TEST_F(ShardedChanges, AWatchIsNullAfterMovesOnlyIfItsKeyWasWritten) {
  ask({"set", "{b}present", "1"});
  const state::Guard quiet = watch("{b}quiet"), present = watch("{b}present"),
                     visited = watch("{b}visited"), brought = watch("{b}brought");
  ask({"mset", "{b}visited", "1", "{b}brought", "1"});
  ask({"del", "{b}visited"});
  for (const uint64_t to : {3, 2, 3}) {
    move_b(to);
    ask({"del", "{b}brought"});
    EXPECT_THAT(exec_in_each_way(quiet), Each("*1"));
    EXPECT_THAT(exec_in_each_way(present), Each("*1"));
    EXPECT_THAT(exec_in_each_way(visited), Each("*-"));
    EXPECT_THAT(exec_in_each_way(brought), Each("*-"));
  }
}

TEST_F(ShardedChanges, AWatchThatAMoveLeavesInDoubtGetsAnError) {
  ask({"set", "{b}swapped", "1"});
  for (int i = 0; i < 2; ++i) ask({"swapdb", "0", "1"});
  const state::Guard visited = watch("{b}visited"), swapped = watch("{b}swapped");
  ask({"set", "{b}visited", "1"});
  ask({"del", "{b}visited"});
  for (size_t i = 0; i < state::RecentCreations::count_max; ++i)
    cluster_.run({"set", "{f}" + std::to_string(i), "1"});
  const state::Guard later = watch("{b}later");
  move_b(3);
  EXPECT_THAT(exec_in_each_way(visited), Each("-E"));
  EXPECT_THAT(exec_in_each_way(swapped), Each("-E"));
  EXPECT_THAT(exec_in_each_way(later), Each("*1"));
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

// The home commits, and other groups do not get their parts for a while. The late one still serves reads.
class ViewsOfALateGroup : public ShardedChanges {
 protected:
  std::string commit_without(GroupId late, const Words& words, GroupId down = {}) {
    const auto views = [&] { return cluster_.state(GroupId(4)).data().views; };
    const auto before = views();
    const node::Ticket ticket = cluster_.submit(words);
    while (views() == before && cluster_.step()) continue;
    cluster_.full = late;
    cluster_.down = down;
    return cluster_.await(ticket);
  }
  std::string ask_elsewhere(const Words& words) {
    const node::Ticket ticket = cluster_.submit(words, 2, 2);
    cluster_.pass(milliseconds(100));
    cluster_.full = cluster_.down = {};
    return cluster_.await(ticket);
  }
};

TEST_F(ViewsOfALateGroup, AreNotReadOnceTheyAreClosed) {
  ask({"set", "c", "old"});
  const std::string id = open_view();
  // So the reader's node still knows the view.
  ASSERT_EQ(commit_without(GroupId(3), {"view", "close", id}, state::control_group), ":1\r\n");
  EXPECT_THAT(ask_elsewhere({"view", "get", id, "c", "0"}), StartsWith("-NOVIEW"));
}

TEST_F(ViewsOfALateGroup, AreNotDescribedOnceTheyAreClosed) {
  const std::string id = open_view();
  ASSERT_EQ(commit_without(state::control_group, {"view", "close", id}), ":1\r\n");
  EXPECT_THAT(ask_elsewhere({"view", "info", id}), StartsWith("-NOVIEW"));
  ASSERT_EQ(commit_without(state::control_group, {"view", "close", open_view()}), ":1\r\n");
  EXPECT_EQ(ask_elsewhere({"view", "list"}), "*0\r\n");
}

TEST_F(ViewsOfALateGroup, AreNotListedInATransactionOnceTheyAreClosed) {
  for (const Words& other : {Words{"view", "list"}, Words{"exists", "c"}}) {
    ASSERT_EQ(commit_without(state::control_group, {"view", "close", open_view()}), ":1\r\n");
    cluster_.full = {};  // the part is sent again only after a while
    const node::Ticket ticket =
        cluster_.submit_encoded(encoded_transaction({{"view", "list"}, other}), 2, 2);
    EXPECT_THAT(cluster_.await(ticket), StartsWith("*2\r\n*0\r\n")) << other[0];
  }
}

TEST_F(ViewsOfALateGroup, AreNotDeniedOnceTheyAreOpen) {
  ask({"set", "c", "old"});
  for (const GroupId late : {GroupId(3), state::control_group}) {
    ASSERT_THAT(commit_without(late, {"view", "open"}), HasSubstr("revision"));
    const std::string id = cluster_.state(GroupId(4)).data().views->all.back().id;
    EXPECT_THAT(ask_elsewhere({"view", "get", id, "c", "0"}), HasSubstr("old")) << late.value;
  }
}

}  // namespace
}  // namespace coterie::shard
