// Two ends of a link over lines that lose, repeat, reorder and corrupt: what goes in comes out
// once, in order, at the cost that theory gives.
#include "coterie/course/algorithms/link/reliable_link.h"

#include <algorithm>
#include <cmath>
#include <string>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::link {

namespace {

using sim::Delay;

constexpr NodeId left(1), right(2);

// An end behind a line that changes a bit now and then.
struct NoisyEnd {
  using Message = Segment;
  using Input = ReliableLink::Input;
  using Effects = ReliableLink::Effects;

  void step(Input&& input, Now now, Effects& out) {
    auto* received = std::get_if<Received<Segment>>(&input);
    if (received != nullptr && random.chance(noise)) {
      Segment& segment = received->message;
      std::string bytes = segment.payload.text();
      const uint64_t bit = random.below(8 * (bytes.size() + 8));
      if (bit < 64) {
        segment.arrived ^= uint64_t{1} << bit;
      } else {
        bytes[bit / 8 - 8] = static_cast<char>(bytes[bit / 8 - 8] ^ (1 << bit % 8));
        segment.payload = Payload::copy_of(bytes);
      }
    }
    link.step(std::move(input), now, out);
  }
  Instant next_deadline() const { return link.next_deadline(); }

  ReliableLink link;
  Random random;
  double noise = 0;
};

// Messages are the numbers 1, 2, 3 ... as text; their order is checked as they come out.
class Line {
 public:
  Line(uint64_t seed, const sim::Path& path, const Options& options, double noise = 0)
      : simulator({.seed = seed, .path = path}) {
    simulator.on_effects([this](NodeId node, const ReliableLink::Effects& effects) {
      for (const Payload& payload : effects.delivered) {
        uint64_t& count = delivered[node.value - 1];
        in_order &= payload.view() == std::to_string(++count);
      }
    });
    for (const NodeId id : {left, right}) {
      simulator.add(id, [=](NodeId node, Now) {
        Options own = options;
        own.peer = node == left ? right : left;
        return NoisyEnd{ReliableLink(own), Random(mix_seed(seed, node.value)), noise};
      });
    }
  }

  const ReliableLink& link(NodeId id) const { return simulator.machine(id).link; }
  void send(NodeId from) {
    simulator.input(from, Send{Payload::copy_of(std::to_string(++sent[from.value - 1]))});
  }
  // Sends from one end, as fast as its buffer allows, until all have been delivered.
  bool transfer(uint64_t messages, Duration at_most = seconds(100'000)) {
    const Instant end = simulator.now() + at_most;
    while (delivered[1] < messages && simulator.now() < end) {
      while (sent[0] < messages && link(left).may_send()) send(left);
      simulator.run_for(milliseconds(1));
    }
    return in_order && delivered[1] == messages;
  }

  std::array<uint64_t, 2> sent{}, delivered{};  // from, and at, each end
  bool in_order = true;
  sim::MessageSimulator<NoisyEnd> simulator;
};

TEST(ReliableLink, TheSecondOfThreeMessagesIsLostAndAllArriveInOrder) {
  Line line(1, {}, {});
  line.send(left);
  line.simulator.block(left, right);
  line.send(left);
  line.simulator.unblock(left, right);
  line.send(left);
  line.simulator.run_for(milliseconds(10));
  EXPECT_EQ(line.delivered[1], 1u);
  EXPECT_EQ(line.link(right).inbox().waiting(), 1u);  // the third
  line.simulator.run_for(seconds(2));
  EXPECT_EQ(line.delivered[1], 3u);
  EXPECT_TRUE(line.in_order);
  EXPECT_EQ(line.link(left).outbox().sent(), 4u);
  EXPECT_EQ(line.link(left).outbox().unacknowledged(), 0u);
}

TEST(ReliableLink, AHundredThousandMessagesOverABadLineArriveOnceAndInOrder) {
  const sim::Path path{
      .delay = Delay::uniform(milliseconds(1), milliseconds(3)), .loss = 0.05, .duplicate = 0.02};
  Line line(88, path, {});
  ASSERT_TRUE(line.transfer(100'000));
  line.simulator.run_for(seconds(200));
  EXPECT_EQ(line.delivered[1], 100'000u);
  EXPECT_EQ(line.link(left).outbox().unacknowledged(), 0u);
  EXPECT_EQ(line.simulator.machine(left).next_deadline(), Instant::never());
  EXPECT_GT(line.link(right).again(), 1'000u);
}

RC_GTEST_PROP(ReliableLinkProperty, BothWaysOverAnyLineInBothModes, ()) {
  const auto percent = [](int most) { return *rc::gen::inRange(0, most) / 100.0; };
  const sim::Path path{.delay = Delay::uniform({}, milliseconds(*rc::gen::inRange(0, 50))),
                       .loss = percent(50),
                       .duplicate = percent(50)};
  const Options options{
      .mode = *rc::gen::element(Mode::selective_repeat, Mode::go_back_n),
      .send_buffer_max = *rc::gen::inRange<uint32_t>(1, 100),
      .receive_buffer_max = *rc::gen::inRange<uint32_t>(1, 100),
      .window_max = *rc::gen::inRange<uint32_t>(1, 100),
      .congestion_control = *rc::gen::arbitrary<bool>(),
      .timeout_max = seconds(1),
  };
  Line line(*rc::gen::arbitrary<uint64_t>(), path, options, percent(20));
  constexpr uint64_t messages = 100;
  const auto done = [&] {
    for (const NodeId end : {left, right}) {
      if (line.sent[end.value - 1] < messages && line.link(end).may_send()) line.send(end);
      RC_ASSERT(line.link(end).outbox().unacknowledged() <= options.send_buffer_max);
      RC_ASSERT(line.link(end).inbox().waiting() < options.receive_buffer_max);
    }
    return line.delivered == std::array{messages, messages};
  };
  RC_ASSERT(line.simulator.run_until(done, seconds(10'000)));
  line.simulator.run_for(seconds(100));
  RC_ASSERT(line.in_order);
  RC_ASSERT(line.delivered == (std::array{messages, messages}));
}

constexpr Duration round_trip = milliseconds(20);
constexpr uint64_t many = 40'000;

// Equal delays, and losses on the way to the right only.
class OneWay : public Line {
 public:
  OneWay(const Options& options, double loss)
      : Line(7, {.delay = Delay::constant(round_trip / 2)}, options) {
    simulator.set_path(left, right, {.delay = Delay::constant(round_trip / 2), .loss = loss});
  }
  double copies_sent() const {
    return static_cast<double>(link(left).outbox().sent()) / static_cast<double>(delivered[1]);
  }
};

TEST(ReliableLink, SelectiveRepeatSendsOnlyWhatWasLostAndGoBackNAllAfterIt) {
  constexpr double loss = 0.02;
  constexpr uint32_t window = 16;
  Options options{.window_max = window, .congestion_control = false};
  OneWay selective(options, loss);
  ASSERT_TRUE(selective.transfer(many));
  // Losses before an arrival are geometric, with the variance p/(1-p)^2; each costs one copy more.
  const double error = std::sqrt(loss / many) / (1 - loss);
  EXPECT_NEAR(selective.copies_sent(), 1 / (1 - loss), 4 * error);

  options.mode = Mode::go_back_n;
  OneWay back(options, loss);
  ASSERT_TRUE(back.transfer(many));
  EXPECT_NEAR(back.copies_sent(), 1 + loss * window / (1 - loss), 4 * error * window);
  EXPECT_GT(back.simulator.now() - Instant{}, (selective.simulator.now() - Instant{}) * 11 / 10);
}

TEST(ReliableLink, AFixedWindowCarriesNoMoreThanItselfEachRoundTrip) {
  OneWay line({.window_max = 32, .congestion_control = false}, 0);
  ASSERT_TRUE(line.transfer(32'000));
  EXPECT_NEAR((line.simulator.now() - Instant{}).seconds(), 1000 * round_trip.seconds(), 0.02);
}

// sqrt(3 / (2p)): 12.2 at 1 %.
TEST(ReliableLink, LossesHoldTheAdaptiveWindowWhereTheorySays) {
  constexpr double loss = 0.01;
  OneWay line({}, loss);
  double sum = 0, looks = 0;
  line.simulator.on_event([&](const sim::TraceEvent& event, const Segment*) {
    if (event.kind != sim::TraceEvent::Kind::sent || event.node != left) return;
    sum += 1 / static_cast<double>(line.link(left).outbox().window().messages());
    ++looks;  // a wide window sends more: the mean over time is the harmonic one over messages
  });
  ASSERT_TRUE(line.transfer(many));
  EXPECT_NEAR(looks / sum, std::sqrt(1.5 / loss), 1.0);
}

TEST(ReliableLink, TheTimeoutFollowsThePath) {
  Line line(1, {.delay = Delay::constant(milliseconds(10))}, {});
  const RoundTrip& measured = line.link(left).outbox().round_trip();
  ASSERT_TRUE(line.transfer(1'000));
  EXPECT_EQ(measured.smoothed().ms(), 20);
  EXPECT_LT(measured.timeout(), milliseconds(25));
  line.simulator.set_path({.delay = Delay::constant(milliseconds(200))});
  ASSERT_TRUE(line.transfer(3'000));
  EXPECT_NEAR(measured.smoothed().seconds(), 0.4, 0.01);
  EXPECT_GT(measured.timeout(), milliseconds(400));
}

TEST(ReliableLink, ASilentPeerIsAskedMoreAndMoreSeldomAndServedWhenItIsBack) {
  Line line(1, {}, {});
  line.simulator.partition({left});
  for (int i = 0; i < 20; ++i) line.send(left);
  line.simulator.run_for(seconds(3600));
  EXPECT_GE(line.link(left).outbox().timeouts(), 60u);
  EXPECT_LE(line.link(left).outbox().timeouts(), 70u);  // 1, 2, 4 ... 60, 60 s
  EXPECT_LE(line.link(left).outbox().sent(), 80u);
  line.simulator.heal();
  line.simulator.run_for(seconds(61));
  EXPECT_EQ(line.delivered[1], 20u);
}

TEST(ReliableLink, AfterATimeoutAllThatWasUnderWayIsSentAgain) {
  Line line(1, {}, {.congestion_control = false});
  line.simulator.block(left, right);
  for (int i = 0; i < 5; ++i) line.send(left);
  line.simulator.heal();
  line.simulator.run_for(seconds(1) + milliseconds(1));
  EXPECT_EQ(line.delivered[1], 5u);
}

TEST(ReliableLink, LossesOfOneRoundTripHalveTheWindowOnce) {
  ReliableLink link({.peer = right});
  ReliableLink::Effects effects;
  for (int i = 0; i < 10; ++i) link.step(Send{}, {}, effects);
  for (const Range arrived : {Range{4, 6}, Range{8, 10}}) {
    Segment segment{.beyond = {arrived}};
    segment.checksum = checksum_of(segment, 0);
    link.step(Received<Segment>{right, segment}, {}, effects);
    EXPECT_EQ(link.outbox().window().messages(), 5u);
  }
  EXPECT_EQ(link.outbox().repeated(), 4u);  // 1, 2, 3 and 7
}

TEST(ReliableLink, AFullSendBufferGivesTheMessageBack) {
  ReliableLink link({.peer = right, .send_buffer_max = 2});
  ReliableLink::Effects effects;
  for (const char* text : {"a", "b", "c"}) {
    EXPECT_EQ(link.may_send(), *text != 'c');
    link.step(Send{Payload::copy_of(text)}, {}, effects);
  }
  ASSERT_EQ(effects.refused.size(), 1u);
  EXPECT_EQ(effects.refused[0].view(), "c");
  EXPECT_EQ(effects.messages.size(), 2u);
}

TEST(ReliableLink, NoMoreIsSentThanThePeerHasRoomFor) {
  ReliableLink link({.peer = right, .receive_buffer_max = 4});
  ReliableLink::Effects effects;
  for (int i = 0; i < 10; ++i) link.step(Send{}, {}, effects);
  EXPECT_EQ(effects.messages.size(), 4u);
  Segment segment{.arrived = 1, .accepts = 7};
  segment.checksum = checksum_of(segment, 0);
  link.step(Received<Segment>{right, segment}, {}, effects);
  EXPECT_EQ(effects.messages.size(), 7u);
}

TEST(ReliableLink, StrangersOldStreamsAndImpossibleAnswersChangeNothing) {
  const Options options{.peer = right, .stream = 2};
  ReliableLink link(options);
  ReliableLink::Effects effects;
  const auto receive = [&](NodeId from, uint64_t stream, Segment segment) {
    segment.checksum = checksum_of(segment, stream);
    link.step(Received<Segment>{from, segment}, {}, effects);
  };
  link.step(Send{}, {}, effects);
  effects.clear();
  receive(NodeId(3), 2, {.sequence = 1});
  receive(right, 1, {.sequence = 1});
  receive(right, 2, {.arrived = 2});
  receive(right, 2, {.beyond = {{5, 5}}});
  Segment long_winded;
  long_winded.beyond.resize(ranges_max + 1);
  link.step(Received<Segment>{right, long_winded}, {}, effects);
  EXPECT_TRUE(effects.messages.empty());
  EXPECT_TRUE(effects.delivered.empty());
  EXPECT_EQ(link.corrupt(), 2u);
  EXPECT_EQ(link.outbox().unacknowledged(), 1u);
  receive(right, 2, {.sequence = 1, .arrived = 1});
  EXPECT_EQ(effects.delivered.size(), 1u);
  EXPECT_EQ(link.outbox().unacknowledged(), 0u);
}

}  // namespace

}  // namespace coterie::link
