// The nodes of the labs are the server's: a majority serves, a minority refuses, and a node that
// was away catches up.
#include "coterie/course/lab_runner/nodes.h"

#include <gtest/gtest.h>

namespace coterie::lab {

namespace {

constexpr NodeId a{1}, b{2}, c{3};

class NodesTest : public testing::Test {
 protected:
  Reply ask(NodeId node, std::vector<std::string> words, bool own_memory = false) {
    std::optional<Reply> reply;
    nodes_.ask(
        node, std::move(words), [&reply](const Reply& heard) { reply = heard; }, own_memory);
    EXPECT_TRUE(nodes_.world().run_until([&reply] { return reply.has_value(); }, seconds(20)));
    return *reply;
  }

  Nodes nodes_{{.seed = 5, .leader = b, .watched = true}};
};

TEST_F(NodesTest, AnswerInAClientsWords) {
  EXPECT_EQ(ask(a, {"SET", "x", "1"}).text, "OK");
  EXPECT_EQ(ask(b, {"INCR", "x"}).text, "2");
  EXPECT_EQ(ask(c, {"GET", "x"}).text, "2");
  EXPECT_EQ(ask(c, {"GET", "y"}).outcome, checker::Outcome::ok);
}

TEST_F(NodesTest, WhoIsCutOffRefusesUnlessItsMemoryWillDo) {
  ask(a, {"SET", "x", "old"});
  nodes_.world().run_for(milliseconds(500));
  nodes_.world().partition({a});
  EXPECT_EQ(ask(b, {"SET", "x", "new"}).text, "OK");
  EXPECT_EQ(ask(a, {"GET", "x"}).outcome, checker::Outcome::failed);
  EXPECT_EQ(ask(a, {"GET", "x"}, true).text, "old");
}

TEST_F(NodesTest, WhoComesBackIsToldWhatItHasMissed) {
  nodes_.world().crash(c);
  ask(a, {"SET", "x", "1"});
  EXPECT_EQ(nodes_.held(c, "x"), "");
  EXPECT_FALSE(nodes_.alike());
  nodes_.world().start(c);
  EXPECT_TRUE(nodes_.world().run_until([this] { return nodes_.alike(); }, seconds(10)));
  EXPECT_EQ(nodes_.held(c, "x"), "1");
}

TEST_F(NodesTest, TheirStoryBeginsAtZeroWithTheLeaderThatWasWanted) {
  ask(a, {"SET", "x", "1"});
  const picture::Run run = nodes_.finish();
  EXPECT_EQ(run.span.start_ns, 0);
  ASSERT_FALSE(run.standings.empty());
  for (const picture::Standing& standing : run.standings) {
    EXPECT_GE(standing.span.start_ns, 0);
    EXPECT_EQ(standing.role == picture::Standing::Role::leader, standing.node == b.value);
  }
}

}  // namespace

}  // namespace coterie::lab
