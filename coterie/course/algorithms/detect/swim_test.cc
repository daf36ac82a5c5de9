// SWIM groups whose members crash, return, pause, join and are cut off.
#include "coterie/course/algorithms/detect/swim.h"

#include <set>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/detect/group/swim_group.h"

namespace coterie::detect {
namespace {

constexpr NodeId seven{7};

TEST(Swim, EverybodyLearnsOfADeathAndNobodyElseIsAccused) {
  SwimGroup group(50, {});
  group.simulator.run_for(seconds(5));
  std::map<NodeId, std::vector<Standing>> said;
  group.on_event = [&](NodeId, const MemberEvent& event) {
    said[event.member].push_back(event.standing);
  };
  group.simulator.crash(seven);
  group.simulator.run_for(seconds(40));
  EXPECT_EQ(group.hold(seven, Standing::dead), 49u);
  ASSERT_EQ(said.size(), 1u);
  EXPECT_STREQ(standing_name(said[seven].front()), "suspect");
  EXPECT_STREQ(standing_name(said[seven].back()), "dead");
  EXPECT_EQ(group.simulator.machine(NodeId(1)).live(), 49u);
}

TEST(Swim, CostsTwoMessagesAPeriodAndMemberHoweverManyTheyAre) {
  for (const uint64_t members : {2, 10, 300}) {
    SwimGroup group(members, {});
    group.simulator.run_for(seconds(30));
    const SwimCounters counters = group.counters();
    EXPECT_EQ(counters.unanswered, 0u);
    EXPECT_NEAR(static_cast<double>(counters.sent) / static_cast<double>(members), 60, 0.1);
  }
}

TEST(Swim, ASuspectThatLivesObjectsAndIsCleared) {
  SwimGroup group(20, {});
  group.simulator.run_for(seconds(3));
  size_t deaths = 0;
  group.on_event = [&](NodeId, const MemberEvent& event) {
    deaths += event.standing == Standing::dead ? 1 : 0;
  };
  group.simulator.pause(seven);
  group.simulator.run_for(seconds(6));
  EXPECT_GT(group.hold(seven, Standing::suspect), 10u);
  group.simulator.unpause(seven);
  group.simulator.run_for(seconds(25));
  EXPECT_EQ(group.hold(seven, Standing::alive), 20u);
  EXPECT_EQ(deaths, 0u);
  EXPECT_GE(group.simulator.machine(seven).counters().objections, 1u);
  EXPECT_EQ(group.simulator.machine(NodeId(1)).find(seven)->incarnation,
            group.simulator.machine(seven).incarnation());
  group.simulator.crash(seven);  // and when it crashes after all, that is noticed
  group.simulator.run_for(seconds(40));
  EXPECT_EQ(group.hold(seven, Standing::dead), 19u);
}

TEST(Swim, AnAnswerToAnEarlierProbeDoesNotClearTheNextMember) {
  Swim node(NodeId(1), {NodeId(2), NodeId(3)}, {.helpers = 0}, {});
  Swim::Effects out;
  const auto next_period = [&] { node.step(Tick{}, {node.next_deadline(), {}}, out); };
  next_period();
  const auto first = out.messages.back();
  next_period();
  ASSERT_NE(out.messages.back().to, first.to);
  SwimMessage late = first.message;
  late.kind = SwimMessage::Kind::ack;
  node.step(Received<SwimMessage>{first.to, late}, {}, out);
  next_period();
  EXPECT_EQ(node.counters().unanswered, 2u);
}

// What one of two members says of the other: "suspect" and "dead", and when.
std::map<Standing, Instant> watch_the_other(SwimGroup& group, const std::function<void()>& then) {
  std::map<Standing, Instant> said;
  group.on_event = [&](NodeId node, const MemberEvent& event) {
    if (node == NodeId(1)) said.try_emplace(event.standing, group.simulator.now());
  };
  group.simulator.run_for(seconds(3));
  group.simulator.pause(NodeId(2));
  group.simulator.run_until([&] { return said.contains(Standing::suspect); }, seconds(10));
  then();
  group.on_event = nullptr;
  return said;
}

TEST(Swim, ASuspectHasTimeToObject) {
  SwimGroup group(2, {.objection = 10});
  auto said = watch_the_other(group, [&] { group.simulator.run_for(seconds(20)); });
  EXPECT_EQ(said[Standing::dead] - said[Standing::suspect], seconds(11));  // 10 ln(3) periods
}

TEST(Swim, ItHasThatTimeAlsoWhenTheOneThatSuspectsIsHeldUp) {
  SwimGroup group(2, {.objection = 10});
  const auto said = watch_the_other(group, [&] {
    group.simulator.pause(NodeId(1));
    group.simulator.run_for(seconds(60));
    group.simulator.unpause(NodeId(1));
    group.simulator.run_for(seconds(5));
    group.simulator.unpause(NodeId(2));
    group.simulator.run_for(seconds(20));
  });
  EXPECT_FALSE(said.contains(Standing::dead));
  EXPECT_EQ(group.hold(NodeId(2), Standing::alive), 2u);
}

TEST(Swim, WithoutSuspicionTheUnansweredAreDeadAtOnce) {
  SwimGroup group(20, {.objection = 0});
  std::vector<Standing> said;
  group.on_event = [&](NodeId, const MemberEvent& event) { said.push_back(event.standing); };
  group.simulator.run_for(seconds(3));
  group.simulator.crash(seven);
  group.simulator.run_for(seconds(15));
  EXPECT_EQ(said, std::vector<Standing>(19, Standing::dead));
}

TEST(Swim, AMemberThatRestartsReturnsWithAHigherIncarnation) {
  for (const int64_t away_s : {0, 3, 60}) {  // unnoticed, suspect, dead
    SwimGroup group(20, {});
    group.simulator.run_for(seconds(3));
    group.simulator.partition({seven});  // so that it has an incarnation to forget
    group.simulator.run_for(seconds(4));
    group.simulator.heal();
    group.simulator.run_for(seconds(30));
    const uint32_t before = group.simulator.machine(seven).incarnation();
    EXPECT_GT(before, 0u);
    group.simulator.crash(seven);
    group.simulator.run_for(seconds(away_s));
    group.simulator.restart(seven);
    group.simulator.run_for(seconds(30));
    EXPECT_EQ(group.hold(seven, Standing::alive), 20u) << away_s;
    EXPECT_GT(group.simulator.machine(NodeId(1)).find(seven)->incarnation, before) << away_s;
  }
}

TEST(Swim, APausedMemberIsDeadToOthersButBlamesNobody) {
  SwimGroup group(20, {.objection = 2});
  group.simulator.run_for(seconds(3));
  group.simulator.pause(seven);
  group.simulator.run_for(seconds(40));
  EXPECT_EQ(group.hold(seven, Standing::dead), 19u);
  group.simulator.unpause(seven);
  group.simulator.run_for(seconds(30));
  EXPECT_EQ(group.simulator.machine(seven).counters().unanswered, 0u);
  for (const NodeId node : group.everybody) EXPECT_EQ(group.hold(node, Standing::alive), 20u);
}

TEST(Swim, WhoLeavesOnPurposeIsGoneAtOnceAndMayReturn) {
  SwimGroup group(50, {});
  group.simulator.run_for(seconds(3));
  group.simulator.input(seven, Leave{});
  group.simulator.run_for(seconds(5));                // suspects have 16 s to object
  EXPECT_EQ(group.hold(seven, Standing::dead), 50u);  // itself too
  const uint64_t sent = group.simulator.machine(seven).counters().sent;
  group.simulator.run_for(seconds(30));
  EXPECT_EQ(group.simulator.machine(seven).counters().sent, sent);
  group.simulator.crash(seven);
  group.simulator.restart(seven);
  group.simulator.run_for(seconds(30));
  EXPECT_EQ(group.hold(seven, Standing::alive), 50u);
}

TEST(Swim, ANewcomerNeedsToKnowOnlyOneMember) {
  constexpr uint64_t members = 20;
  sim::MessageSimulator<Swim> simulator({.seed = 1, .path = {.loss = 0.2}});
  const auto join = [](NodeId self, Now now) {
    return Swim(self, {NodeId(1)}, {.join = self != NodeId(1)}, now);
  };
  for (uint64_t i = 1; i < members; ++i) {
    simulator.add(NodeId(i), join);
    simulator.run_for(milliseconds(100));
  }
  simulator.run_for(seconds(60));
  simulator.add(NodeId(members), join);  // when the others are no news any more
  simulator.run_for(seconds(5));
  EXPECT_EQ(simulator.machine(NodeId(members)).live(), members);
  simulator.run_for(seconds(20));
  for (uint64_t i = 1; i <= members; ++i)
    EXPECT_EQ(simulator.machine(NodeId(i)).live(), members) << i;
}

TEST(Swim, ANewcomerAsksUntilItIsToldAndDoesNotRepeatWhatAllKnow) {
  Swim node(NodeId(9), {NodeId(1)}, {.join = true}, {});
  Swim::Effects out;
  const auto kinds_of_a_period = [&] {
    out.clear();
    node.step(Tick{}, {node.next_deadline(), {}}, out);
    std::multiset<SwimMessage::Kind> kinds;
    for (const auto& outgoing : out.messages) kinds.insert(outgoing.message.kind);
    return kinds;
  };
  using enum SwimMessage::Kind;
  EXPECT_EQ(kinds_of_a_period(), (std::multiset{ping, join}));
  const Now now{node.next_deadline() - seconds(1), {}};
  node.step(Received<SwimMessage>{NodeId(1), {ack, 0, 1, {}, {}}}, now, out);
  EXPECT_EQ(kinds_of_a_period(), (std::multiset{ping, join}));
  SwimMessage list{members, 0, 0, {}, {}};
  for (uint64_t i = 1; i <= 8; ++i) list.news.push_back({NodeId(i), 0, Standing::alive});
  node.step(Received<SwimMessage>{NodeId(1), list}, now, out);
  EXPECT_EQ(node.live(), 9u);
  node.step(Received<SwimMessage>{NodeId(1), {ack, 0, 2, {}, {}}}, now, out);
  EXPECT_EQ(kinds_of_a_period(), (std::multiset{ping}));
  EXPECT_TRUE(out.messages[0].message.news.empty());
}

// The list has ten parts, of which some are lost: the new member asks until it knows all.
TEST(Swim, ANewcomerIsToldOfALargeGroupInParts) {
  SwimGroup group(950, {}, {.loss = 0.2});
  const NodeId added(951);
  group.simulator.add(added, [](NodeId self, Now now) {
    return Swim(self, {NodeId(1), NodeId(2)}, {.join = true}, now);
  });
  size_t most = 0;
  group.simulator.on_event([&](const sim::TraceEvent& event, const SwimMessage* message) {
    if (event.peer == added && message != nullptr) most = std::max(most, message->news.size());
  });
  group.simulator.run_for(seconds(20));
  EXPECT_GE(group.simulator.machine(added).members().size(), 951u);
  EXPECT_LE(most, members_a_message);
  uint64_t lists = 0;
  group.simulator.on_event([&](const sim::TraceEvent&, const SwimMessage* message) {
    lists += message != nullptr && message->kind == SwimMessage::Kind::members ? 1 : 0;
  });
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(lists, 0u) << "it knows all";
}

TEST(Swim, TheTwoSidesOfACutFindEachOtherAgain) {
  SwimGroup group(10, {});
  group.simulator.run_for(seconds(3));
  group.simulator.partition({NodeId(1), NodeId(2), NodeId(3)});
  group.simulator.run_for(seconds(60));
  EXPECT_EQ(group.simulator.machine(NodeId(1)).live(), 3u);
  EXPECT_EQ(group.simulator.machine(NodeId(4)).live(), 7u);
  group.simulator.heal();
  group.simulator.run_for(seconds(60));
  for (const NodeId node : group.everybody) EXPECT_EQ(group.hold(node, Standing::alive), 10u);
}

TEST(Swim, AHelperReachesWhomTheOneWhoAsksCannot) {
  for (const uint32_t helpers : {0, 1}) {
    SwimGroup group(4, {.helpers = helpers});
    group.simulator.block(NodeId(1), NodeId(2));
    group.simulator.run_for(seconds(30));
    EXPECT_EQ(group.simulator.machine(NodeId(1)).counters().unanswered == 0, helpers > 0);
    EXPECT_EQ(group.simulator.machine(NodeId(3)).counters().unanswered, 0u);
  }
}

TEST(Swim, WallClocksThatAreSetByAnHourChangeNothing) {
  const auto run = [](bool set) {
    SwimGroup group(10, {}, {.loss = 0.1});
    for (int i = 0; i < 30; ++i) {
      group.simulator.run_for(milliseconds(700));
      if (set)
        group.simulator.step_wall_clock(NodeId(1 + i % 10), seconds(i % 2 == 0 ? 3'600 : -3'600));
    }
    return group.simulator.digest();
  };
  EXPECT_EQ(run(true), run(false));
}

TEST(Swim, AThousandMembersAgreeWithinAMinute) {
  SwimGroup group(1'000, {}, {.delay = sim::Delay::exponential({}, milliseconds(5)), .loss = 0.01});
  group.simulator.run_for(seconds(3));
  for (uint64_t i = 1; i <= 10; ++i) group.simulator.crash(NodeId(i * 100));
  group.simulator.run_for(seconds(60));
  for (uint64_t i = 1; i <= 10; ++i) EXPECT_EQ(group.hold(NodeId(i * 100), Standing::dead), 990u);
  EXPECT_EQ(group.simulator.machine(seven).live(), 990u);
}

}  // namespace
}  // namespace coterie::detect
