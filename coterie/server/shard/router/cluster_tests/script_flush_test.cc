// Scripts at a node whose replica of the control group has not applied a SCRIPT FLUSH (state/script_copies.h).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/script/sha1.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

using ::testing::StartsWith;

// With four groups: "b" is in group 2, "c" in 3, "d" in 4, and "a" in 5.
class MissedScriptFlush : public ::testing::Test {
 protected:
  using Words = MemoryCluster::Words;

  void lag_behind(const Words& change) {
    cluster_.run({"script", "load", source_});
    node::StateSnapshot before = cluster_.node(2).snapshot(state::control_group);
    EXPECT_EQ(cluster_.run(change), "+OK\r\n");
    cluster_.node(2).old_control = std::move(before);
  }
  std::string ask_lagging_node(const std::vector<Words>& pipeline) {
    node::Ticket last = 0;
    for (const Words& request : pipeline) last = cluster_.submit(request, 7, 2);
    return cluster_.await(last);
  }

  MemoryCluster cluster_{1, 4};
  const std::string source_ = "return redis.call('exists', unpack(KEYS))";
  const std::string digest_{script::Sha1(source_).text()};
  const Words flush_{"script", "flush"};
};

TEST_F(MissedScriptFlush, BringsNoScriptBack) {
  for (const Words& call :
       {Words{"evalsha", digest_, "1", "a"}, Words{"evalsha_ro", digest_, "1", "a"},
        Words{"evalsha", digest_, "2", "a", "b"}, Words{"evalsha_ro", digest_, "2", "a", "b"}}) {
    lag_behind(flush_);
    EXPECT_THAT(ask_lagging_node({call}), StartsWith("-NOSCRIPT"));
    EXPECT_THAT(cluster_.run(call), StartsWith("-NOSCRIPT"));
  }
  cluster_.expect_clean();
}

TEST_F(MissedScriptFlush, LeavesTheScriptOfAnEvalInTheCache) {
  const Words alone{"eval", source_, "1", "a"}, across{"eval", source_, "2", "a", "b"};
  // Through one log, with locks, and prepared.
  const std::vector<Words> pipelines[] = {
      {alone}, {across}, {{"del", "c"}, {"del", "b"}, {"del", "c"}, alone}};
  for (const std::vector<Words>& pipeline : pipelines) {
    lag_behind(flush_);
    EXPECT_EQ(ask_lagging_node(pipeline), ":0\r\n");
    EXPECT_EQ(cluster_.run({"script", "exists", digest_}), "*1\r\n:1\r\n");
  }
  cluster_.expect_clean();
}

TEST_F(MissedScriptFlush, IsNotAssumedAfterAnotherChangeOfTheCatalog) {
  cluster_.run(flush_);
  lag_behind({"function", "flush"});
  EXPECT_EQ(ask_lagging_node({{"evalsha", digest_, "1", "a"}}), ":0\r\n");
}

TEST_F(MissedScriptFlush, CostsNothingIfTheGroupHasTheScript) {
  cluster_.run(flush_);
  cluster_.run({"eval", source_, "1", "a"});
  lag_behind({"function", "flush"});
  const uint64_t before = cluster_.entries();
  EXPECT_EQ(ask_lagging_node({{"eval", source_, "1", "a"}}), ":0\r\n");
  EXPECT_EQ(ask_lagging_node({{"evalsha", digest_, "1", "a"}}), ":0\r\n");
  EXPECT_EQ(cluster_.entries(), before + 2);
  EXPECT_NE(cluster_.node(2).old_control, nullptr);
}

TEST_F(MissedScriptFlush, DoesNotStopEvalWhileTheControlGroupIsDown) {
  lag_behind(flush_);
  cluster_.down = state::control_group;
  EXPECT_THAT(ask_lagging_node({{"evalsha", digest_, "1", "a"}}), StartsWith("-NOSCRIPT"));
  EXPECT_EQ(ask_lagging_node({{"eval", source_, "1", "a"}}), ":0\r\n");
}

}  // namespace
}  // namespace coterie::shard
