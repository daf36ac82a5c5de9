// The bully algorithm elects the highest live node, with the number of messages that theory says,
// and fails when its assumption does not hold.
#include "coterie/course/algorithms/elect/bully.h"

#include <algorithm>
#include <map>
#include <set>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::elect {

namespace {

using Kind = BullyMessage::Kind;
using sim::Delay;
using sim::TraceEvent;

constexpr Duration delay_max = milliseconds(50);

// Nobody watches and nobody stands unless told to: only an election's messages are sent.
const BullyOptions only_elections{
    .delay_max = delay_max, .heartbeat_interval = {}, .stand_at_start = false};
const BullyOptions heartbeats{.delay_max = delay_max, .heartbeat_interval = milliseconds(100)};
const BullyOptions questions{
    .delay_max = delay_max, .heartbeat_interval = {}, .question_interval = milliseconds(100)};

class Group {
 public:
  Group(uint64_t nodes, const BullyOptions& options,
        const sim::MessageSimulatorOptions& simulator_options)
      : simulator(simulator_options) {
    simulator.on_event([this](const TraceEvent& event, const BullyMessage* message) {
      if (event.kind == TraceEvent::Kind::sent) sent[message->kind] += 1;
    });
    simulator.on_effects([this](NodeId node, const Bully::Effects& effects) {
      for (const Reign& reign : effects.reigns) {
        kept[node] = std::max(kept[node], reign.epoch);
        if (reign.leader == node) reigns.push_back(reign);
      }
    });
    for (uint64_t i = 1; i <= nodes; ++i) ids.push_back(NodeId(i));
    for (const NodeId id : ids) {
      simulator.add(id, [this, options](NodeId node, Now now) {
        BullyOptions own = options;
        own.self = node;
        own.nodes = ids;
        own.epoch = kept[node];
        return Bully(own, now);
      });
    }
  }

  NodeId leader_of(uint64_t node) const { return simulator.machine(NodeId(node)).reign().leader; }
  std::set<NodeId> leaders() const {
    std::set<NodeId> all;
    for (const NodeId id : ids) {
      if (simulator.running(id)) all.insert(simulator.machine(id).reign().leader);
    }
    return all;
  }
  bool follow_the_highest() const {
    NodeId highest;
    for (const NodeId id : ids) {
      if (simulator.running(id)) highest = id;
    }
    return !highest || leaders() == std::set<NodeId>{highest};
  }
  // With one stand, all nodes alive.
  void elect_first_leader() {
    simulator.input(ids.front(), StandForElection{});
    simulator.run_for(seconds(1));
    ASSERT_EQ(leaders(), std::set<NodeId>{ids.back()});
    sent.clear();
  }
  // The leader crashes, and one node notices.
  void replace_leader(NodeId notices) {
    elect_first_leader();
    simulator.crash(ids.back());
    simulator.input(notices, SuspectLeader{});
    simulator.run_for(seconds(10));
    EXPECT_EQ(leaders(), std::set<NodeId>{ids.back().previous()});
  }
  uint64_t all_sent() const {
    uint64_t sum = 0;
    for (const auto& [kind, count] : sent) sum += count;
    return sum;
  }

  std::vector<NodeId> ids;
  std::map<Kind, uint64_t> sent;
  std::map<NodeId, uint64_t> kept;  // what each has in durable storage
  std::vector<Reign> reigns;        // in the order in which they began
  sim::MessageSimulator<Bully> simulator;
};

sim::MessageSimulatorOptions any_delay(uint64_t seed) {
  return {.seed = seed, .path = {.delay = Delay::uniform({}, delay_max - nanoseconds(1))}};
}

TEST(Bully, TheLowestOfFiveAliveStartsTenElectionsTenAnswersAndFourAnnouncements) {
  Group group(5, only_elections, {});
  group.simulator.input(NodeId(1), StandForElection{});
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(5)});
  const std::map<Kind, uint64_t> expected{
      {Kind::election, 10}, {Kind::ok, 10}, {Kind::coordinator, 4}};
  EXPECT_EQ(group.sent, expected);
}

// Whatever the delays, as long as they keep below delay_max.
TEST(Bully, TheLowestThatFindsTheLeaderDeadCostsNSquaredMinusNMinusOne) {
  for (uint64_t n = 2; n <= 12; ++n) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      Group group(n, only_elections, any_delay(seed));
      group.replace_leader(NodeId(1));
      if (n == 2) {  // then the lowest is the second highest
        EXPECT_EQ(group.all_sent(), 0u);
        continue;
      }
      EXPECT_EQ(group.sent[Kind::election], n * (n - 1) / 2);
      EXPECT_EQ(group.sent[Kind::ok], (n - 1) * (n - 2) / 2);
      EXPECT_EQ(group.sent[Kind::coordinator], n - 2);
      EXPECT_EQ(group.all_sent(), n * n - n - 1);  // 19 for 5, 89 for 10
    }
  }
}

TEST(Bully, TheSecondHighestThatFindsTheLeaderDeadCostsNMinusTwo) {
  for (uint64_t n = 2; n <= 12; ++n) {
    Group group(n, only_elections, {});
    group.replace_leader(NodeId(n - 1));
    EXPECT_EQ(group.all_sent(), n - 2);
  }
}

TEST(Bully, NodeThreeOfFiveStandsAndFiveLeadsAndFourWhenFiveIsDead) {
  Group group(5, only_elections, {});
  group.simulator.input(NodeId(3), StandForElection{});
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(5)});
  group.simulator.crash(NodeId(5));
  group.simulator.input(NodeId(3), StandForElection{});
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(4)});
}

TEST(Bully, WhoComesBackPushesALesserLeaderAside) {
  Group group(5, heartbeats, {});
  group.simulator.run_for(seconds(1));
  group.simulator.crash(NodeId(5));
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(4)});
  group.simulator.restart(NodeId(5));
  group.simulator.run_for(milliseconds(2));  // it asks nobody: one delay
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(5)});
  group.simulator.crash(NodeId(1));
  group.simulator.restart(NodeId(1));
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(5)});  // the lowest changes nothing
  const std::vector<Reign> expected{{NodeId(5), 1}, {NodeId(4), 2}, {NodeId(5), 2}};
  EXPECT_EQ(std::vector<Reign>(group.reigns.end() - 3, group.reigns.end()), expected);
}

TEST(Bully, AnElectionBeginsAnewWhenItsWinnerDiesWhileItIsWaitedFor) {
  Group group(5, only_elections, {.path = {.delay = Delay::constant(milliseconds(20))}});
  group.simulator.crash(NodeId(5));
  group.simulator.input(NodeId(1), StandForElection{});
  group.simulator.run_for(milliseconds(70));
  ASSERT_TRUE(group.simulator.machine(NodeId(4)).in_election());
  group.simulator.crash(NodeId(4));  // it has answered all, and asks 5 in vain
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(3)});
}

TEST(Bully, FollowersMissADeadLeaderByItsHeartbeatsOrByAskingIt) {
  for (const BullyOptions& options : {heartbeats, questions}) {
    Group group(4, options, {});
    group.simulator.run_for(seconds(5));
    EXPECT_EQ(group.reigns.size(), 1u);  // a live leader is never suspected
    EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(4)});
    group.simulator.crash(NodeId(4));
    // One interval, the silence after it, and one word of the next leader.
    const Duration silence = milliseconds(100) + delay_max * 2 + milliseconds(2);
    EXPECT_TRUE(group.simulator.run_until([&] { return group.leaders() == std::set{NodeId(3)}; },
                                          silence + delay_max * 2));
  }
}

// The limit that its assumption sets. A majority rule would have left {1, 2} without a leader.
TEST(Bully, ACutGivesTwoLeadersUntilItHeals) {
  for (const BullyOptions& options : {heartbeats, questions}) {
    Group group(5, options, {});
    group.simulator.run_for(seconds(1));
    group.simulator.partition({NodeId(1), NodeId(2)});
    group.simulator.run_for(seconds(1));
    EXPECT_EQ(group.leader_of(1), NodeId(2));
    EXPECT_EQ(group.leader_of(2), NodeId(2));
    for (const uint64_t node : {3, 4, 5}) EXPECT_EQ(group.leader_of(node), NodeId(5));
    group.simulator.heal();
    group.simulator.run_for(settles_within(options));
    EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(5)});
  }
}

TEST(Bully, AMessageThatIsLaterThanAssumedPushesALiveLeaderAside) {
  Group group(3, only_elections, {.path = {.delay = Delay::constant(milliseconds(60))}});
  group.simulator.input(NodeId(2), StandForElection{});
  group.simulator.run_for(milliseconds(110));
  EXPECT_TRUE(group.simulator.machine(NodeId(2)).leads());  // though 3 is up
  EXPECT_TRUE(group.simulator.machine(NodeId(3)).leads());
}

// It may be a word of long ago; but who announces itself has found the higher one dead.
TEST(Bully, OfTwoLeadersTheHigherOneIsFollowedUnlessTheOtherIsNew) {
  const std::vector<NodeId> nodes{NodeId(1), NodeId(2), NodeId(3)};
  Bully bully({.self = NodeId(1), .nodes = nodes, .stand_at_start = false}, {});
  Bully::Effects effects;
  const auto hear = [&](uint64_t from, Kind kind, uint64_t epoch) {
    bully.step(Received<BullyMessage>{NodeId(from), {kind, epoch}}, {}, effects);
    return bully.reign().leader.value;
  };
  EXPECT_EQ(hear(2, Kind::heartbeat, 1), 2u);
  EXPECT_EQ(hear(3, Kind::heartbeat, 2), 3u);
  EXPECT_EQ(hear(2, Kind::heartbeat, 1), 3u);
  EXPECT_EQ(hear(2, Kind::coordinator, 3), 2u);
  EXPECT_EQ(hear(3, Kind::heartbeat, 2), 3u);
  bully.step(StandForElection{}, {}, effects);  // who asks takes whoever is there
  EXPECT_EQ(hear(2, Kind::heartbeat, 3), 2u);
}

TEST(Bully, ItWaitsForTheWinnerFromTheFirstAnswerOn) {
  const std::vector<NodeId> nodes{NodeId(1), NodeId(2), NodeId(3)};
  Bully bully({.self = NodeId(1), .nodes = nodes, .delay_max = delay_max}, {});
  Bully::Effects effects;
  bully.step(Tick{}, {}, effects);
  for (const int64_t at_ms : {10, 70}) {
    const Now now{Instant{} + milliseconds(at_ms), {}};
    bully.step(Received<BullyMessage>{NodeId(2), {Kind::ok, 0}}, now, effects);
    EXPECT_EQ(bully.next_deadline(), Instant{} + milliseconds(10) + delay_max * 4);
  }
}

TEST(Bully, ADetectorsWordCountsWithFollowersAndNotWithTheLeader) {
  Group group(3, only_elections, {});
  group.elect_first_leader();
  group.simulator.input(NodeId(3), SuspectLeader{});
  EXPECT_TRUE(group.simulator.machine(NodeId(3)).leads());
  group.simulator.input(NodeId(1), SuspectLeader{});
  EXPECT_EQ(group.leader_of(1), NodeId{});  // it follows nobody until somebody has won
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.leaders(), std::set<NodeId>{NodeId(3)});
  EXPECT_EQ(group.reigns.size(), 1u);
}

TEST(Bully, WordsOfStrangersAndFromTheWrongSideAreIgnored) {
  const std::vector<NodeId> nodes{NodeId(3), NodeId(1), NodeId(2)};
  const Now now{};
  Bully bully({.self = NodeId(2), .nodes = nodes, .stand_at_start = false}, now);
  Bully::Effects effects;
  for (const Kind kind : {Kind::coordinator, Kind::heartbeat, Kind::ok})
    bully.step(Received<BullyMessage>{NodeId(1), {kind, 7}}, now, effects);
  for (const Kind kind : {Kind::election, Kind::question})
    bully.step(Received<BullyMessage>{NodeId(3), {kind, 0}}, now, effects);
  bully.step(Received<BullyMessage>{NodeId(1), {Kind::question, 0}}, now, effects);  // no leader
  bully.step(Received<BullyMessage>{NodeId(9), {Kind::coordinator, 8}}, now, effects);
  bully.step(Received<BullyMessage>{NodeId(0), {Kind::election, 0}}, now, effects);
  EXPECT_TRUE(effects.messages.empty());
  EXPECT_TRUE(effects.reigns.empty());
  EXPECT_STREQ(kind_name(Kind::coordinator), "COORDINATOR");
}

// Crashes and restarts at any time, and then no more.
void all_agree_in_the_end(const BullyOptions& options) {
  const auto nodes = *rc::gen::inRange<uint64_t>(1, 8);
  Group group(nodes, options, any_delay(*rc::gen::arbitrary<uint64_t>()));
  const auto turns = *rc::gen::container<std::vector<std::pair<uint64_t, int64_t>>>(
      rc::gen::pair(rc::gen::inRange<uint64_t>(1, nodes + 1), rc::gen::inRange<int64_t>(0, 300)));
  for (const auto& [node, pause_ms] : turns) {
    group.simulator.run_for(milliseconds(pause_ms));
    if (group.simulator.running(NodeId(node))) {
      group.simulator.crash(NodeId(node));
    } else {
      group.simulator.restart(NodeId(node));
    }
  }
  group.simulator.run_for(settles_within(options));
  RC_ASSERT(group.follow_the_highest());
  const size_t reigns = group.reigns.size();
  group.simulator.run_for(seconds(2));
  RC_ASSERT(group.follow_the_highest());
  RC_ASSERT(group.reigns.size() == reigns);
  // Every reign has a name of its own.
  std::set<std::pair<NodeId, uint64_t>> names;
  for (const Reign& reign : group.reigns) names.insert({reign.leader, reign.epoch});
  RC_ASSERT(names.size() == reigns);
}

// Outside of its assumption it may do anything; but it recovers when that holds again.
void all_agree_after_losses_and_cuts(const BullyOptions& options) {
  const auto nodes = *rc::gen::inRange<uint64_t>(2, 8);
  const auto seed = *rc::gen::arbitrary<uint64_t>();
  Group group(nodes, options, any_delay(seed));
  Random random(seed);
  sim::Path bad = any_delay(seed).path;
  bad.loss = 0.3;
  group.simulator.set_path(bad);
  for (int cuts = *rc::gen::inRange(0, 10); cuts > 0; --cuts) {
    std::set<NodeId> side;
    for (const NodeId id : group.ids) {
      if (random.chance(0.5)) side.insert(id);
    }
    group.simulator.partition(side);
    group.simulator.run_for(milliseconds(random.between(0, 500)));
    group.simulator.heal();
    group.simulator.run_for(milliseconds(random.between(0, 500)));
  }
  group.simulator.set_path(any_delay(seed).path);
  group.simulator.run_for(settles_within(options));
  RC_ASSERT(group.follow_the_highest());
}

RC_GTEST_PROP(BullyProperty, WithHeartbeatsLossesAndCutsAreMended, ()) {
  all_agree_after_losses_and_cuts(heartbeats);
}

RC_GTEST_PROP(BullyProperty, WithQuestionsLossesAndCutsAreMended, ()) {
  all_agree_after_losses_and_cuts(questions);
}

RC_GTEST_PROP(BullyProperty, HeartbeatsBringAllToTheHighestLiveNodeInTime, ()) {
  all_agree_in_the_end(heartbeats);
}

RC_GTEST_PROP(BullyProperty, QuestionsBringAllToTheHighestLiveNodeInTime, ()) {
  all_agree_in_the_end(questions);
}

}  // namespace

}  // namespace coterie::elect
