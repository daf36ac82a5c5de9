// Theory against runs: each measured mean must lie within four standard errors of what the formula
// says, on fixed seeds.
#include "coterie/course/algorithms/detect/theory.h"

#include <cmath>
#include <queue>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/watch.h"

namespace coterie::detect {
namespace {

struct Mean {
  double sum = 0, squares = 0;
  uint64_t count = 0;

  void add(double value) { sum += value, squares += value * value, ++count; }
  double mean() const { return sum / static_cast<double>(count); }
  double standard_error() const {
    const auto n = static_cast<double>(count);
    return std::sqrt((squares / n - mean() * mean()) / n);
  }
};

#define EXPECT_WITHIN_4_ERRORS(sample, truth) \
  EXPECT_NEAR((sample).mean(), truth, 4 * (sample).standard_error()) << (sample).count

struct Network {
  double loss = 0;
  Duration mean_delay;
};

struct Mistakes {
  Mean recurrence_s, duration_s;
};

// A peer that lives for ever sends `count` heartbeats, the first at 0; they may overtake each
// other.
Mistakes mistakes_of(const Detector& detector, Duration interval, const Network& network,
                     uint64_t count) {
  using Arrival = std::pair<Instant, uint64_t>;
  std::priority_queue<Arrival, std::vector<Arrival>, std::greater<>> on_the_way;
  Random random(42);
  Watch watch(detector);
  std::vector<Change> changes;
  Mistakes mistakes;
  Instant suspected = Instant::never();
  for (uint64_t i = 1; i <= count; ++i) {
    const Instant sent = Instant{} + interval * static_cast<int64_t>(i - 1);
    for (; !on_the_way.empty() && on_the_way.top().first <= sent; on_the_way.pop()) {
      watch.heard(on_the_way.top().second, on_the_way.top().first, changes);
    }
    for (const Change& change : changes) {
      Mean& since_suspicion = change.suspected ? mistakes.recurrence_s : mistakes.duration_s;
      if (suspected != Instant::never()) since_suspicion.add((change.at - suspected).seconds());
      if (change.suspected) suspected = change.at;
    }
    changes.clear();
    if (random.chance(network.loss)) continue;
    const double delay_ns = random.exponential(static_cast<double>(network.mean_delay.ns));
    on_the_way.emplace(sent + Duration{static_cast<int64_t>(delay_ns)}, i);
  }
  return mistakes;
}

void expect_nfd_s_as_in_theory(Duration delta, const Network& network, uint64_t count) {
  const Accuracy theory = nfd_s_accuracy(seconds(1), delta, network.loss, network.mean_delay);
  const Detector detector(NfdS{.interval = seconds(1), .delta = delta, .first_sent = {}});
  const Mistakes run = mistakes_of(detector, seconds(1), network, count);
  EXPECT_GT(run.recurrence_s.count, 300u);
  EXPECT_WITHIN_4_ERRORS(run.recurrence_s, theory.mistake_recurrence_s);
  EXPECT_WITHIN_4_ERRORS(run.duration_s, theory.mistake_duration_s);
}

TEST(NfdSAccuracy, AWellKnownExample) {
  const Accuracy tight = nfd_s_accuracy(seconds(1), seconds(1), 0.01, milliseconds(20));
  EXPECT_NEAR(tight.mistake_recurrence_s, 101.01, 0.01);
  EXPECT_NEAR(tight.mistake_duration_s, 0.0301, 0.0001);
  EXPECT_EQ(tight.detection_most_s, 2);
  // A tenth of a second more lets a late or a lost heartbeat pass, but not two.
  const Accuracy wide = nfd_s_accuracy(seconds(1), milliseconds(1'100), 0.01, milliseconds(20));
  EXPECT_NEAR(wide.mistake_recurrence_s, 6'059, 1);
  EXPECT_NEAR(wide.trusted_share, 1 - wide.mistake_duration_s / wide.mistake_recurrence_s, 1e-12);
}

TEST(NfdSAccuracy, IsWhatRunsShow) {
  expect_nfd_s_as_in_theory(seconds(1), {0.01, milliseconds(20)}, 200'000);
  expect_nfd_s_as_in_theory(milliseconds(1'100), {0.01, milliseconds(20)}, 3'000'000);
  expect_nfd_s_as_in_theory(milliseconds(2'300), {0.2, milliseconds(700)}, 200'000);
  expect_nfd_s_as_in_theory(milliseconds(300), {0.05, milliseconds(100)}, 100'000);
}

TEST(MissedHeartbeats, AFalseAlarmTakesThatManyLossesInARow) {
  EXPECT_NEAR(heartbeats_until_false_alarm(0.05, 3), 8'420, 1);
  EXPECT_NEAR(heartbeats_until_false_alarm(0.01, 3) / 1.0101e6, 1, 1e-4);
  const MissedHeartbeats rule{.interval = seconds(1), .missed = 3};
  Random random(3);
  Mean alarms;
  for (int run = 0; run < 4'000; ++run) {
    Detector detector(rule);
    Instant now;
    detector.heard(1, now);
    uint64_t sequence = 1;
    for (now = now + seconds(1); !detector.suspects(now); now = now + seconds(1)) {
      ++sequence;
      if (!random.chance(0.2)) detector.heard(sequence, now + milliseconds(random.between(0, 400)));
    }
    alarms.add(static_cast<double>(sequence - 1));
  }
  EXPECT_WITHIN_4_ERRORS(alarms, heartbeats_until_false_alarm(0.2, 3));
}

TEST(SwimTheory, ThePapersNumbers) {
  EXPECT_NEAR(swim_periods_to_detection(10), 1.530, 0.0005);
  EXPECT_NEAR(swim_periods_to_detection(1'000'000), 1.582, 0.0005);
  EXPECT_EQ(swim_periods_to_detection(2), 1);
  EXPECT_NEAR(swim_unanswered(0.05, 3), 0.0975 * std::pow(0.18549375, 3), 1e-12);
}

// Where the answer is known without the formula.

TEST(TimeoutFalseAlarms, BetweenTwoHeartbeatsOnlyLossesCount) {
  for (const double loss : {0.01, 0.05, 0.3}) {
    for (int beats = 1; beats <= 5; ++beats) {
      const double all_lost = (1 - loss) * std::pow(loss, beats);
      const Duration timeout = seconds(beats) + milliseconds(500);
      const double alarms = timeout_false_alarms(seconds(1), timeout, loss, microseconds(100));
      EXPECT_NEAR(alarms / all_lost, 1, 1e-9);
    }
  }
}

TEST(TimeoutFalseAlarms, OneThatIsJustDueIsLateEveryOtherTime) {
  const double loss = 0.05, third_missed = loss + (1 - loss) / 2;
  EXPECT_NEAR(timeout_false_alarms(seconds(1), seconds(3), loss, microseconds(100)),
              (1 - loss) * loss * loss * third_missed, 1e-12);
}

TEST(TimeoutFalseAlarms, ALongerTimeoutHasFewer) {
  for (const Duration delay : {milliseconds(1), milliseconds(20), milliseconds(200)}) {
    double before = 1;
    for (Duration timeout = seconds(1); timeout < seconds(10);
         timeout = timeout + milliseconds(37)) {
      const double now = timeout_false_alarms(seconds(1), timeout, 0.1, delay);
      EXPECT_LE(now, before * (1 + 1e-12));
      EXPECT_GT(now, 0);
      before = now;
    }
  }
}

TEST(TimeoutDetection, TakesHalfAnIntervalLessThanTheTimeout) {
  const auto detection_s = [](Duration timeout, double loss) {
    return timeout_detection_s(seconds(1), timeout, loss, milliseconds(20));
  };
  EXPECT_NEAR(detection_s(seconds(3), 1e-9), 2.52, 1e-6);
  // With so many lost it was long suspected, most often.
  EXPECT_LT(detection_s(seconds(1), 0.9), 0.1);
}

}  // namespace
}  // namespace coterie::detect
