// See theory.h.
#include "coterie/course/algorithms/detect/theory.h"

#include <algorithm>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::detect {

namespace {

double power(double base, uint32_t exponent) {
  double result = 1;
  for (uint32_t i = 0; i < exponent; ++i) result *= base;
  return result;
}

// The product of loss + (1 - loss) exp(-(age + x) / mean) over some heartbeats, as a polynomial in
// exp(-x / mean). All coefficients are positive, so nothing cancels.
class Silence {
 public:
  Silence(double loss, double mean_s) : loss_(loss), mean_s_(mean_s) {}

  // One more heartbeat that had age_s to arrive by x = 0.
  void add(double age_s) {
    const double late = (1 - loss_) * portable_exp(-age_s / mean_s_);
    coefficients_.push_back(0);
    for (size_t i = coefficients_.size() - 1; i > 0; --i) {
      coefficients_[i] = loss_ * coefficients_[i] + late * coefficients_[i - 1];
    }
    coefficients_[0] *= loss_;
  }
  // The probability that none has come, at x = 0.
  double at_start() const {
    double sum = 0;
    for (const double coefficient : coefficients_) sum += coefficient;
    return sum;
  }
  // Its integral for x from 0 to length_s.
  double integral_s(double length_s) const {
    double sum = coefficients_[0] * length_s;
    for (size_t i = 1; i < coefficients_.size(); ++i) {
      const double rate = static_cast<double>(i) / mean_s_;
      sum += coefficients_[i] * (1 - portable_exp(-rate * length_s)) / rate;
    }
    return sum;
  }
  // That it is so at a time that is exponential with the same mean, and less than length_s.
  double chance_within(double length_s) const {
    double sum = 0;
    for (size_t i = 0; i < coefficients_.size(); ++i) {
      const auto rate = static_cast<double>(i + 1);
      sum += coefficients_[i] * (1 - portable_exp(-rate * length_s / mean_s_)) / rate;
    }
    return sum;
  }

 private:
  double loss_;
  double mean_s_;
  std::vector<double> coefficients_{1};
};

constexpr double negligible = 1e-18;

// The mean of max(0, wait + D - U): U uniform within an interval, D exponential with this mean.
double mean_rest_s(double eta, double wait, double mean) {
  if (wait >= eta) return wait + mean - eta / 2;
  const double early = std::max(wait, 0.0);  // so much of the interval needs no luck
  const double from = std::min(wait, 0.0) / mean, to = (wait - eta) / mean;
  return (early * early / 2 + mean * early) / eta +
         mean * mean / eta * (portable_exp(from) - portable_exp(to));
}

}  // namespace

Accuracy nfd_s_accuracy(Duration interval, Duration delta, double loss, Duration mean_delay) {
  COTERIE_ASSERT(interval.ns > 0 && mean_delay.ns > 0 && delta.ns >= 0 && loss > 0 && loss < 1);
  const double eta = interval.seconds();
  const double mean = mean_delay.seconds();
  // Those sent before the freshness point: i, i + 1, ... The next one is sent `until_next` after
  // it.
  const int64_t sent = (delta.ns + interval.ns - 1) / interval.ns;
  const double until_next = (interval * sent - delta).seconds();
  Silence before(loss, mean);
  Silence after(loss, mean);
  for (int64_t j = 0; j < sent; ++j) {
    before.add((delta - interval * j).seconds());
    after.add((interval * (sent - j)).seconds());
  }
  after.add(0);
  const double suspected_s = before.integral_s(until_next) + after.integral_s(eta - until_next);
  const double previous_came =
      (1 - loss) * (1 - portable_exp(-(delta + interval).seconds() / mean));
  // One sent at the very freshness point cannot have come: its factor is 1 as if it were not there.
  const double begins = previous_came * before.at_start();
  return {eta / begins, suspected_s / begins, (delta + interval).seconds(), 1 - suspected_s / eta};
}

double timeout_false_alarms(Duration interval, Duration timeout, double loss, Duration mean_delay) {
  COTERIE_ASSERT(interval.ns > 0 && timeout.ns > 0 && mean_delay.ns > 0 && loss > 0 && loss < 1);
  const double eta = interval.seconds(), wait = timeout.seconds(), mean = mean_delay.seconds();
  // Later heartbeats that were sent when the time is up; the longer this one took, the more.
  int64_t sent = (timeout.ns + interval.ns - 1) / interval.ns - 1;
  double sum = 0;
  for (double from = 0; portable_exp(-from / mean) > negligible; ++sent) {
    const double to = static_cast<double>(sent + 1) * eta - wait;
    Silence later(loss, mean);
    for (int64_t j = 1; j <= sent; ++j) later.add(wait + from - static_cast<double>(j) * eta);
    sum += portable_exp(-from / mean) * later.chance_within(to - from);
    from = to;
  }
  return (1 - loss) * sum;
}

double timeout_detection_s(Duration interval, Duration timeout, double loss, Duration mean_delay) {
  COTERIE_ASSERT(interval.ns > 0 && mean_delay.ns > 0 && loss > 0 && loss < 1);
  const double eta = interval.seconds();
  double wait = timeout.seconds(), sum = 0;
  // The last that arrives is the last that was sent, or the one before ...
  for (double share = 1 - loss; share > negligible; share *= loss, wait -= eta)
    sum += share * mean_rest_s(eta, wait, mean_delay.seconds());
  return sum;
}

double heartbeats_until_false_alarm(double loss, uint32_t missed) {
  COTERIE_ASSERT(loss > 0 && loss < 1 && missed > 0);
  const double all = power(loss, missed);
  return (1 - all) / (all * (1 - loss));
}

double swim_periods_to_detection(size_t members) {
  COTERIE_ASSERT(members >= 2);
  const auto others = static_cast<double>(members - 1);
  return 1 / (1 - power(1 - 1 / others, static_cast<uint32_t>(members - 1)));
}

double swim_unanswered(double loss, uint32_t helpers) {
  const double arrives = 1 - loss;
  return (1 - power(arrives, 2)) * power(1 - power(arrives, 4), helpers);
}

}  // namespace coterie::detect
