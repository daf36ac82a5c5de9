// Heartbeaters on a message simulator: crashes, pauses, cuts and restarts are told apart as far as
// that can be, and clocks that are set change nothing.
#include "coterie/course/algorithms/detect/heartbeater.h"

#include <string>

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::detect {
namespace {

using MessageSimulator = sim::MessageSimulator<Heartbeater>;
constexpr NodeId a{1}, b{2}, c{3};

// Nodes that all watch each other; `log` gets a line for each event: "2.5s 1: suspect 2".
struct Group {
  MessageSimulator simulator;
  std::vector<std::string> log;

  explicit Group(const Detector& detector = Detector(MissedHeartbeats{}), uint64_t nodes = 3,
                 const sim::Path& path = {})
      : simulator({.seed = 1, .path = path}) {
    for (uint64_t i = 1; i <= nodes; ++i) {
      std::vector<NodeId> peers;
      for (uint64_t j = 1; j <= nodes; ++j) {
        if (j != i) peers.emplace_back(j);
      }
      HeartbeaterOptions options{.peers = peers, .detector = detector, .incarnation = 0};
      simulator.add(NodeId(i), [options](NodeId, Now now) mutable {
        options.incarnation += 1;
        return Heartbeater(options, now);
      });
    }
    simulator.on_effects([this](NodeId node, const Heartbeater::Effects& effects) {
      for (const PeerEvent& event : effects.events) {
        log.push_back(fmt::format("{}ms {}: {} {}", simulator.now().ms_floor(), node,
                                  peer_event_name(event.kind), event.peer));
      }
    });
  }
  std::vector<std::string> new_log() { return std::exchange(log, {}); }
};

using Lines = std::vector<std::string>;

TEST(Heartbeater, ACrashIsFoundByAllAndAReturnIsANewIncarnation) {
  Group group;
  group.simulator.run_for(milliseconds(4'200));
  EXPECT_EQ(group.new_log(), (Lines{"1ms 2: up 1", "1ms 3: up 1", "1ms 1: up 2", "1ms 3: up 2",
                                    "1ms 1: up 3", "1ms 2: up 3"}));
  group.simulator.crash(b);
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.new_log(), (Lines{"7501ms 1: suspect 2", "7501ms 3: suspect 2"}));
  EXPECT_EQ(group.simulator.machine(a).suspected(), (std::vector{b}));
  group.simulator.restart(b);
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.new_log(),
            (Lines{"14201ms 1: up 2", "14201ms 3: up 2", "15001ms 2: up 1", "15001ms 2: up 3"}));
  EXPECT_EQ(group.simulator.machine(a).peer(b)->incarnation, 2u);
}

TEST(Heartbeater, ARestartIsSeenEvenIfNobodyMissedTheNode) {
  Group group;
  group.simulator.run_for(milliseconds(4'200));
  group.new_log();
  group.simulator.crash(b);
  group.simulator.restart(b);
  group.simulator.run_for(milliseconds(100));
  EXPECT_EQ(group.new_log(), (Lines{"4201ms 1: up 2", "4201ms 3: up 2"}));
}

TEST(Heartbeater, APausedNodeIsSuspectedAndItselfBlamesNobody) {
  Group group;
  group.simulator.run_for(milliseconds(4'200));
  group.new_log();
  group.simulator.pause(b);
  group.simulator.run_for(seconds(8));
  group.simulator.unpause(b);
  group.simulator.run_for(seconds(20));
  EXPECT_EQ(group.new_log(), (Lines{"7501ms 1: suspect 2", "7501ms 3: suspect 2",
                                    "12201ms 1: trust 2", "12201ms 3: trust 2"}));
}

TEST(Heartbeater, WhoIsCutOffInOneDirectionIsSuspectedInOne) {
  Group group;
  group.simulator.run_for(milliseconds(4'200));
  group.new_log();
  group.simulator.block(a, b);
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.new_log(), (Lines{"7501ms 2: suspect 1"}));
  group.simulator.heal();
  group.simulator.run_for(seconds(1));
  EXPECT_EQ(group.new_log(), (Lines{"15001ms 2: trust 1"}));
}

TEST(Heartbeater, APeerThatNeverCameIsUnheardAndSuspectedWhenPatienceEnds) {
  Group group;
  group.simulator.crash(c);
  group.simulator.run_for(seconds(9));
  EXPECT_EQ(group.simulator.machine(a).suspected(), std::vector<NodeId>{});
  EXPECT_EQ(
      group.simulator.machine(a).peer(c)->detector.opinion(group.simulator.clock(a).monotonic),
      Opinion::unheard);
  group.new_log();
  group.simulator.run_for(seconds(2));
  EXPECT_EQ(group.new_log(), (Lines{"10000ms 1: suspect 3", "10000ms 2: suspect 3"}));
  EXPECT_EQ(group.simulator.machine(a).peer(NodeId(9)), nullptr);
}

TEST(Heartbeater, ItsOwnPauseIsNotHeldAgainstAPeerThatNeverCame) {
  Group group;
  group.simulator.crash(c);
  group.simulator.run_for(milliseconds(5'500));
  group.simulator.pause(a);  // its next step was due at 6 s
  group.simulator.run_for(milliseconds(7'500));
  group.simulator.unpause(a);
  group.new_log();
  group.simulator.run_for(seconds(10));
  EXPECT_EQ(group.new_log(), (Lines{"13001ms 2: trust 1", "17000ms 1: suspect 3"}));
}

TEST(Heartbeater, WallClocksThatAreSetByAnHourChangeNothing) {
  const auto run = [](bool set) {
    Group group;
    for (int i = 0; i < 20; ++i) {
      group.simulator.run_for(milliseconds(700));
      if (set)
        group.simulator.step_wall_clock(NodeId(1 + i % 3), seconds(i % 2 == 0 ? 3'600 : -3'600));
      if (i == 10) group.simulator.crash(c);
    }
    return std::pair(group.log, group.simulator.digest());
  };
  EXPECT_EQ(run(true), run(false));
  EXPECT_EQ(run(true).first.size(), 8u);  // six met, and two miss the one that crashed
}

TEST(Heartbeater, ADeadOrSlowPeerDelaysNobodysHeartbeats) {
  Group group(Detector(MissedHeartbeats{}), 4);
  group.simulator.crash(NodeId(4));
  const sim::Path slow{.delay = sim::Delay::constant(seconds(9))};
  group.simulator.set_path(a, c, slow);
  group.simulator.set_path(c, a, slow);
  std::vector<int64_t> from_a_to_b;
  group.simulator.on_event([&](const sim::TraceEvent& event, const Heartbeat*) {
    if (event.kind == sim::TraceEvent::Kind::delivered && event.node == b && event.peer == a) {
      from_a_to_b.push_back(event.when.ms_floor());
    }
  });
  group.simulator.run_for(milliseconds(4'500));
  EXPECT_EQ(from_a_to_b, (std::vector<int64_t>{1, 1'001, 2'001, 3'001, 4'001}));
}

TEST(Heartbeater, OldAndForeignHeartbeatsAreIgnored) {
  const Now start{Instant{} + seconds(5), {}};
  Heartbeater node({.peers = {b}}, start);
  Heartbeater::Effects out;
  node.step(Received<Heartbeat>{b, {7, 1}}, start, out);
  node.step(Received<Heartbeat>{b, {6, 900}}, start, out);
  node.step(Received<Heartbeat>{c, {1, 1}}, start, out);
  ASSERT_EQ(out.events.size(), 1u);
  EXPECT_EQ(node.peer(b)->incarnation, 7u);
  EXPECT_EQ(node.peer(b)->detector.newest(), 1u);
}

// One node without a message simulator, told the time and what it hears.
struct Alone {
  Heartbeater node;
  Heartbeater::Effects out;

  void tick(int64_t at_ms) { node.step(Tick{}, {Instant{} + milliseconds(at_ms), {}}, out); }
  void run_to(int64_t at_ms) {
    while (node.next_deadline() <= Instant{} + milliseconds(at_ms))
      node.step(Tick{}, {node.next_deadline(), {}}, out);
  }
  void hear(uint64_t sequence, int64_t at_ms) {
    run_to(at_ms);
    node.step(Received<Heartbeat>{b, {1, sequence}}, {Instant{} + milliseconds(at_ms), {}}, out);
  }
};

TEST(Heartbeater, HeartbeatsAreNumberedByIntervalSoThatWhoWasHeldUpSkipsSome) {
  Alone alone{Heartbeater({.peers = {b}}, Now{}), {}};
  alone.run_to(1'000);
  alone.tick(4'200);
  alone.run_to(5'000);
  std::vector<uint64_t> sequences;
  for (const auto& outgoing : alone.out.messages) sequences.push_back(outgoing.message.sequence);
  EXPECT_EQ(sequences, (std::vector<uint64_t>{1, 2, 5, 6}));
}

TEST(Heartbeater, ItsOwnPauseExcusesNobodyWhomItSuspectedBefore) {
  Alone alone{Heartbeater({.peers = {b}}, Now{}), {}};
  alone.hear(1, 0);
  alone.run_to(5'000);
  alone.tick(60'000);
  EXPECT_EQ(alone.node.suspected(), std::vector{b});
  EXPECT_TRUE(alone.node.peer(b)->detector.suspects(Instant{} + seconds(60)));
}

TEST(Heartbeater, AHeartbeatThatWasLongUnderWayDoesNotClearAPeer) {
  const NfdE rule({.interval = seconds(1), .alpha = milliseconds(100)});
  Alone alone{Heartbeater({.peers = {b}, .detector = Detector(rule)}, Now{}), {}};
  for (int64_t i = 0; i < 9; ++i) alone.hear(static_cast<uint64_t>(i) + 1, i * 1'000);
  alone.hear(10, 20'000);  // it was due at 9 s, and the eleventh has not come either
  EXPECT_EQ(alone.node.suspected(), std::vector{b});
  alone.hear(21, 20'001);
  EXPECT_TRUE(alone.node.suspected().empty());
}

// Partial synchrony (Chandra & Toueg 1996): the network is wild at first, and later it keeps bounds
// that nobody knows. From some time on only the eventually perfect detector makes no mistakes.
TEST(Heartbeater, OnlyTheEventuallyPerfectStopsErringWhateverTheBoundsAre) {
  const auto late_mistakes = [](const Detector& detector) {
    const sim::Path wild{.delay = sim::Delay::uniform({}, seconds(20)), .loss = 0.3};
    const sim::Path bounded{.delay = sim::Delay::uniform({}, seconds(6))};
    Group group(detector, 3, wild);
    group.simulator.run_for(seconds(300));
    group.simulator.set_path(bounded);
    group.simulator.run_for(seconds(3'000));
    group.new_log();
    group.simulator.run_for(seconds(3'000));
    const size_t mistakes = group.new_log().size();
    group.simulator.crash(b);
    group.simulator.run_for(seconds(100));
    EXPECT_EQ(group.simulator.machine(a).suspected(), (std::vector{b}));
    return mistakes;
  };
  EXPECT_EQ(late_mistakes(Detector(EventuallyPerfect{})), 0u);
  EXPECT_GT(late_mistakes(Detector(FixedTimeout{seconds(2)})), 100u);
}

}  // namespace
}  // namespace coterie::detect
