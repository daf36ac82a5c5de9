// What the message simulator promises of time, random faults, cuts and restarts, with a machine
// that records its inputs.
#include "coterie/tools/sim/message_simulator.h"

#include <variant>

#include <gtest/gtest.h>

namespace coterie::sim {

namespace {

// Greets its neighbour every 10 ms by its own clock, and counts what it hears.
struct Greeter {
  struct Greeting {
    uint64_t number = 0;
  };
  struct Shout {
    NodeId to;
    int times = 1;
  };
  using Message = Greeting;
  using Input = std::variant<Tick, Received<Message>, Shout>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    void clear() { messages.clear(); }
  };

  void step(Input&& input, Now now, Effects& out) {
    if (std::holds_alternative<Tick>(input)) {
      ticks += 1;
      next = next + milliseconds(10);
      if (next < now.monotonic) next = now.monotonic + milliseconds(10);
      if (neighbour) out.messages.push_back({neighbour, {++said}});
    } else if (auto* received = std::get_if<Received<Message>>(&input)) {
      heard.push_back(received->message.number);
    } else {
      const Shout& shout = std::get<Shout>(input);
      for (int i = 0; i < shout.times; ++i) out.messages.push_back({shout.to, {++said}});
    }
  }
  Instant next_deadline() const { return next; }

  NodeId neighbour;
  Instant next;
  uint64_t ticks = 0, said = 0;
  std::vector<uint64_t> heard;
};

// Node 1 greets node 2.
struct TestSimulator : MessageSimulator<Greeter> {
  explicit TestSimulator(const MessageSimulatorOptions& options = {}, uint64_t nodes = 2)
      : MessageSimulator(options) {
    for (uint64_t i = 1; i <= nodes; ++i) {
      add(NodeId(i), [](NodeId id, Now start) {
        Greeter greeter;
        greeter.next = start.monotonic + milliseconds(10);
        if (id == NodeId(1)) greeter.neighbour = NodeId(2);
        return greeter;
      });
    }
  }
};

size_t heard(const TestSimulator& simulator, uint64_t node) {
  return simulator.machine(NodeId(node)).heard.size();
}

TEST(MessageSimulator, MessagesTakeTheirTimeAndAlarmsComeWhenTheyAreDue) {
  TestSimulator simulator({.path = {.delay = Delay::constant(milliseconds(3))}});
  simulator.run_for(milliseconds(12));
  EXPECT_EQ(simulator.machine(NodeId(1)).ticks, 1u);
  EXPECT_EQ(heard(simulator, 2), 0u);
  simulator.run_for(milliseconds(1));
  EXPECT_EQ(heard(simulator, 2), 1u);
  EXPECT_EQ(simulator.now(), Instant{milliseconds(13).ns});
}

TEST(MessageSimulator, APathMayDifferFromTheOthersUntilAllAreSetAlike) {
  TestSimulator simulator({}, 3);
  simulator.set_path(NodeId(3), NodeId(2), {.delay = Delay::constant(milliseconds(7))});
  const auto takes = [&](uint64_t from, uint64_t to) {
    const Instant start = simulator.now();
    const size_t before = heard(simulator, to);
    simulator.input(NodeId(from), Greeter::Shout{NodeId(to)});
    simulator.run_until([&] { return heard(simulator, to) > before; }, seconds(1));
    return simulator.now() - start;
  };
  EXPECT_EQ(takes(2, 3), milliseconds(1));
  EXPECT_EQ(takes(3, 2), milliseconds(7));
  simulator.set_path({});
  EXPECT_EQ(takes(3, 2), milliseconds(1));
}

TEST(MessageSimulator, LossAndDuplicationComeAsOftenAsAsked) {
  TestSimulator simulator({.seed = 5, .path = {.loss = 0.2, .duplicate = 0.1}});
  simulator.run_for(seconds(1000));
  EXPECT_NEAR(static_cast<double>(simulator.count(TraceEvent::Kind::lost)), 20'000, 600);
  EXPECT_NEAR(static_cast<double>(simulator.count(TraceEvent::Kind::duplicated)), 10'000, 450);
  EXPECT_NEAR(static_cast<double>(heard(simulator, 2)), 90'000, 700);
}

TEST(MessageSimulator, TheSameSeedIsTheSameRunAndAnotherSenderMovesNothing) {
  const auto run = [](uint64_t seed, bool shout) {
    TestSimulator simulator(
        {.seed = seed, .path = {.delay = Delay::exponential({}, milliseconds(9)), .loss = 0.3}}, 3);
    if (shout) simulator.input(NodeId(3), Greeter::Shout{NodeId(1)});
    simulator.run_for(seconds(10));
    return simulator.machine(NodeId(2)).heard;
  };
  EXPECT_EQ(run(1, false), run(1, false));
  EXPECT_EQ(run(1, false), run(1, true));
  EXPECT_NE(run(1, false), run(2, false));
}

// With and without a cut for a while, what leaves after it fares alike: lost, twice, and how late.
TEST(MessageSimulator, ACutMovesNoOtherMessagesFate) {
  const auto run = [](bool cut) {
    TestSimulator simulator(
        {.path = {
             .delay = Delay::exponential({}, milliseconds(9)), .loss = 0.3, .duplicate = 0.5}});
    if (cut) simulator.block(NodeId(1), NodeId(2));
    simulator.run_for(seconds(1));
    simulator.heal();
    std::vector<std::pair<Instant, uint64_t>> arrived;
    simulator.on_event([&](const TraceEvent& event, const Greeter::Greeting* greeting) {
      if (event.kind == TraceEvent::Kind::delivered && greeting->number > 100)
        arrived.emplace_back(event.when, greeting->number);
    });
    simulator.run_for(seconds(1));
    return arrived;
  };
  EXPECT_EQ(run(false), run(true));
}

TEST(MessageSimulator, ACutStopsWhatIsSentAndNotWhatIsUnderWay) {
  TestSimulator simulator({.path = {.delay = Delay::constant(milliseconds(5))}}, 3);
  simulator.run_for(milliseconds(11));
  simulator.partition({NodeId(1)});
  simulator.input(NodeId(3), Greeter::Shout{NodeId(2)});
  simulator.input(NodeId(3), Greeter::Shout{NodeId(1)});
  simulator.run_for(milliseconds(20));
  EXPECT_EQ(heard(simulator, 2), 2u);
  EXPECT_EQ(heard(simulator, 1), 0u);
  simulator.heal();
  simulator.run_for(milliseconds(20));
  EXPECT_GE(heard(simulator, 2), 3u);
}

TEST(MessageSimulator, ACrashForgetsAndWhatWasUnderWayToItIsLost) {
  TestSimulator simulator({.path = {.delay = Delay::constant(milliseconds(5))}});
  simulator.run_for(milliseconds(11));
  simulator.crash(NodeId(2));
  simulator.crash(NodeId(2));
  EXPECT_FALSE(simulator.running(NodeId(2)));
  simulator.restart(NodeId(2));
  simulator.run_for(milliseconds(6));
  EXPECT_EQ(heard(simulator, 2), 0u);
  EXPECT_EQ(simulator.count(TraceEvent::Kind::lost), 1u);
  simulator.run_for(milliseconds(10));
  EXPECT_EQ(heard(simulator, 2), 1u);
  EXPECT_EQ(simulator.machine(NodeId(2)).ticks, 1u);  // its alarms are those of its new incarnation
}

TEST(MessageSimulator, ANodeMayStopBetweenTwoMessages) {
  TestSimulator simulator({}, 3);
  simulator.on_event([&](const TraceEvent& event, const Greeter::Greeting*) {
    if (event.kind == TraceEvent::Kind::sent) simulator.crash(event.node);
  });
  simulator.input(NodeId(3), Greeter::Shout{NodeId(1), 5});
  simulator.run_for(milliseconds(5));
  EXPECT_EQ(simulator.machine(NodeId(1)).heard, std::vector<uint64_t>{1});
}

TEST(MessageSimulator, APausedNodeFindsItsTimerDueAndThenWhatHasCome) {
  TestSimulator simulator({.path = {.delay = Delay::constant(milliseconds(1))}});
  simulator.pause(NodeId(2));
  simulator.run_for(milliseconds(35));
  EXPECT_EQ(heard(simulator, 2), 0u);
  EXPECT_EQ(simulator.machine(NodeId(2)).ticks, 0u);
  simulator.unpause(NodeId(2));
  EXPECT_EQ(heard(simulator, 2), 3u);
  EXPECT_EQ(simulator.machine(NodeId(2)).ticks, 1u);
  simulator.run_for(milliseconds(11));
  EXPECT_EQ(simulator.machine(NodeId(2)).ticks, 2u);
}

TEST(MessageSimulator, AlarmsFollowTheNodesOwnClock) {
  TestSimulator simulator;
  simulator.set_drift(NodeId(1), 100'000);  // a tenth too fast
  simulator.run_for(seconds(10));
  EXPECT_NEAR(static_cast<double>(simulator.machine(NodeId(1)).ticks), 1'100, 1);
  EXPECT_NEAR(static_cast<double>(simulator.machine(NodeId(2)).ticks), 1'000, 1);
}

TEST(MessageSimulator, RunUntilSaysWhetherItCameToPass) {
  TestSimulator simulator;
  EXPECT_TRUE(simulator.run_until([&] { return heard(simulator, 2) == 3; }, seconds(1)));
  EXPECT_EQ(simulator.now(), Instant{milliseconds(31).ns});
  EXPECT_FALSE(simulator.run_until([&] { return heard(simulator, 1) > 0; }, seconds(1)));
  EXPECT_EQ(simulator.now(), Instant{milliseconds(1031).ns});
}

}  // namespace

}  // namespace coterie::sim
