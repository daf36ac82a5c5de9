// What each mistake of the course's voter costs, and that without them its elections are safe.
#include "coterie/course/algorithms/elect/course_vote.h"

#include <map>
#include <set>

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::elect {

namespace {

constexpr NodeId a(1), b(2);
constexpr CourseMistakes one_vote{.forgets_its_vote = false, .ignores_the_log = false};
constexpr CourseMistakes forgetful{.one_vote_for_ever = false, .ignores_the_log = false};
constexpr CourseMistakes ignorant{.one_vote_for_ever = false, .forgets_its_vote = false};

TEST(CourseVoter, VotesOnceForEverAndSoInOldTermsToo) {
  CourseVoter voter(one_vote, {}, {});
  EXPECT_TRUE(voter.request_vote(Term(5), a, {}));
  EXPECT_FALSE(voter.request_vote(Term(6), b, {}));
  EXPECT_TRUE(voter.request_vote(Term(4), a, {}));
  EXPECT_EQ(voter.ballot().term, Term(0));
}

TEST(CourseVoter, VotesOncePerTermWithoutThatMistake) {
  CourseVoter voter(no_mistakes, {}, {});
  EXPECT_TRUE(voter.request_vote(Term(5), a, {}));
  EXPECT_FALSE(voter.request_vote(Term(5), b, {}));
  EXPECT_TRUE(voter.request_vote(Term(6), b, {}));
  EXPECT_FALSE(voter.request_vote(Term(5), a, {}));
  EXPECT_EQ(voter.ballot(), (Ballot{Term(6), b}));
}

TEST(CourseVoter, ForgetsItsVoteAtARestart) {
  const Ballot kept{Term(5), a};
  EXPECT_TRUE(CourseVoter(forgetful, {}, kept).request_vote(Term(5), b, {}));
  EXPECT_FALSE(CourseVoter(no_mistakes, {}, kept).request_vote(Term(5), b, {}));
}

TEST(CourseVoter, IgnoresThatItsLogIsMoreComplete) {
  const LogEnd own{Term(2), Index(7)};
  for (const LogEnd older : {LogEnd{Term(1), Index(9)}, LogEnd{Term(2), Index(6)}}) {
    EXPECT_TRUE(CourseVoter(ignorant, own, {}).request_vote(Term(3), a, older));
    EXPECT_FALSE(CourseVoter(no_mistakes, own, {}).request_vote(Term(3), a, older));
  }
  EXPECT_TRUE(CourseVoter(no_mistakes, own, {}).request_vote(Term(3), a, own));
}

class Group {
 public:
  Group(uint64_t nodes, uint64_t seed, CourseMistakes mistakes)
      : simulator({.seed = seed, .path = {.delay = sim::Delay::uniform({}, milliseconds(100))}}) {
    simulator.on_effects([this](NodeId node, const CourseElection::Effects& effects) {
      if (effects.keep) kept[node] = *effects.keep;
      if (effects.leads) leaders[*effects.leads].insert(node);
    });
    for (NodeId id(1); id.value <= nodes; id = id.next()) {
      simulator.add(id, [=, this](NodeId node, Now now) {
        return CourseElection({.self = node,
                               .nodes = nodes,
                               .seed = mix_seed(seed, ++lives),
                               .mistakes = mistakes,
                               .kept = kept[node]},
                              now);
      });
    }
  }

  size_t leading() const {
    size_t count = 0;
    for (NodeId id(1); id.value <= simulator.size(); id = id.next())
      count += simulator.running(id) && simulator.machine(id).leads() ? 1 : 0;
    return count;
  }

  uint64_t lives = 0;
  std::map<NodeId, Ballot> kept;
  std::map<Term, std::set<NodeId>> leaders;  // of each term
  sim::MessageSimulator<CourseElection> simulator;
};

// In how many of 100 runs, with nodes that restart all the time, a term had two leaders.
int runs_with_two_leaders_in_a_term(CourseMistakes mistakes) {
  int runs = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Group group(5, seed, mistakes);
    Random random(seed);
    for (int i = 0; i < 100; ++i) {
      group.simulator.run_for(milliseconds(random.between(0, 100)));
      const NodeId node(random.below(5) + 1);
      group.simulator.crash(node);
      group.simulator.restart(node);
    }
    bool two = false;
    for (const auto& [term, nodes] : group.leaders) two |= nodes.size() > 1;
    runs += two ? 1 : 0;
  }
  return runs;
}

// Election safety (figure 3 of the Raft paper), and what it rests on.
TEST(CourseElection, ATermHasTwoLeadersOnlyWhenVotesAreForgotten) {
  EXPECT_GT(runs_with_two_leaders_in_a_term(CourseMistakes{}), 10);
  EXPECT_GT(runs_with_two_leaders_in_a_term(forgetful), 10);
  EXPECT_EQ(runs_with_two_leaders_in_a_term(one_vote), 0);
  EXPECT_EQ(runs_with_two_leaders_in_a_term(no_mistakes), 0);
}

TEST(CourseElection, HalfOfTheVotesAreNotEnoughNorThoseOfEarlierTerms) {
  CourseElection node({.self = a, .nodes = 4, .mistakes = no_mistakes}, {});
  CourseElection::Effects effects;
  const auto vote = [&](NodeId from, Term term, Now now) {
    node.step(Received<CourseMessage>{from, {CourseMessage::Kind::granted, term, {}}}, now,
              effects);
  };
  for (uint64_t term = 1; term <= 3; ++term) {  // each time another one votes for it
    const Now now{node.next_deadline(), {}};
    node.step(Tick{}, now, effects);
    vote(NodeId(1 + term), Term(term), now);
    if (term > 1) vote(NodeId(2 + term % 3), Term(term - 1), now);  // late, from another one
    EXPECT_EQ(node.term(), Term(term));
    EXPECT_FALSE(node.leads());
  }
}

TEST(CourseElection, ADeposedLeaderWaitsAsLongAsAnybody) {
  CourseElection node({.self = a, .mistakes = no_mistakes, .log = {Term(1), Index(1)}}, {});
  CourseElection::Effects effects;
  const Now now{node.next_deadline(), {}};
  node.step(Tick{}, now, effects);
  node.step(Received<CourseMessage>{b, {CourseMessage::Kind::granted, Term(1), {}}}, now, effects);
  ASSERT_EQ(effects.leads, Term(1));
  node.step(Received<CourseMessage>{b, {CourseMessage::Kind::request, Term(5), {}}}, now, effects);
  EXPECT_FALSE(node.leads());
  EXPECT_EQ(effects.messages.back().message.kind, CourseMessage::Kind::refused);
  EXPECT_GE(node.next_deadline() - now.monotonic, milliseconds(300));
}

TEST(CourseElection, AfterItsFirstLeaderThereIsNoneEverWhenVotesAreForEver) {
  for (const CourseMistakes& mistakes : {one_vote, no_mistakes}) {
    Group group(3, 1, mistakes);
    ASSERT_TRUE(group.simulator.run_until([&] { return group.leading() == 1; }, seconds(60)));
    NodeId leader(1);
    while (!group.simulator.machine(leader).leads()) leader = leader.next();
    group.simulator.crash(leader);
    const bool again =
        group.simulator.run_until([&] { return group.leading() == 1; }, seconds(3600));
    EXPECT_EQ(again, !mistakes.one_vote_for_ever);
  }
}

TEST(CourseElection, ALeaderThatWasCutOffStepsDownForAHigherTermAndStaysQuiet) {
  Group group(3, 1, no_mistakes);
  ASSERT_TRUE(group.simulator.run_until([&] { return group.leading() == 1; }, seconds(60)));
  NodeId old(1);
  while (!group.simulator.machine(old).leads()) old = old.next();
  group.simulator.partition({old});
  ASSERT_TRUE(group.simulator.run_until([&] { return group.leading() == 2; }, seconds(60)));
  const size_t terms = group.leaders.size();
  group.simulator.heal();
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.leading(), 1u);
  EXPECT_FALSE(group.simulator.machine(old).leads());
  EXPECT_EQ(group.leaders.size(), terms);
}

}  // namespace

}  // namespace coterie::elect
