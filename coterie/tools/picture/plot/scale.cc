// See scale.h.
#include "coterie/tools/picture/plot/scale.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::picture {

namespace {

// A range narrower than this share of its values would need ticks of more digits than a double has.
constexpr double range_least = 1e-10;
constexpr double hair = 1e-9;      // of a step: what rounding may shift a tick
constexpr double zero_near = 0.4;  // data from 4 to 10 is shown from 0
constexpr size_t places_least = 3;
constexpr double place_near_end = 0.15;  // of the axis
constexpr size_t decades_enough = 3, numbers_enough = 3;
constexpr size_t decades_with_minor = 8;

// The ends before they are moved to ticks.
Range ends_of(const Axis& axis, const Range& data, const ScaleWish& wish) {
  const auto given = [&](const std::optional<double>& end) {
    return end && is_drawable(*end) && (!axis.logarithmic || *end > 0);
  };
  Range ends = data;
  if (ends.empty()) ends = axis.logarithmic ? Range{1, 10} : Range{0, 1};
  if (!axis.logarithmic) {
    const bool show_zero =
        wish.from_zero || (wish.to_ticks && (ends.low == ends.high ||
                                             (ends.low > 0 && ends.low < ends.high * zero_near)));
    if (show_zero) ends.take(0);
  }
  Range wanted = ends;
  if (given(axis.low)) wanted.low = *axis.low;
  if (given(axis.high)) wanted.high = *axis.high;
  if (wanted.low <= wanted.high) ends = wanted;
  const double largest = std::max(std::fabs(ends.low), std::fabs(ends.high));
  if (ends.high - ends.low > largest * range_least) return ends;
  if (largest == 0) return {0, 1};
  if (axis.logarithmic) return {ends.low / 2, ends.high * 2};
  const double around = power_of_ten(magnitude(largest));
  return {ends.low - around, ends.high + around};
}

struct Step {
  int64_t digits = 1;  // 1, 2 or 5
  int exponent = 0;

  double value() const { return Decimal{digits, exponent}.value(); }
  Step next() const {
    if (digits == 5) return {1, exponent + 1};
    return {digits == 1 ? 2 : 5, exponent};
  }
};

struct Steps {
  int64_t first = 0, last = 0;  // multiples of the step
  size_t count() const { return last < first ? 0 : static_cast<size_t>(last - first + 1); }
};

Steps steps_in(const Range& ends, double step, bool low_out, bool high_out) {
  const double low = ends.low / step, high = ends.high / step;
  return {static_cast<int64_t>(low_out ? std::floor(low + hair) : std::ceil(low - hair)),
          static_cast<int64_t>(high_out ? std::ceil(high - hair) : std::floor(high + hair))};
}

void add_texts(Scale& scale, const std::vector<Decimal>& numbers, double size, Alphabet alphabet) {
  const std::vector<std::string> texts = numbers_alike(numbers, alphabet);
  scale.ticks.reserve(numbers.size());
  for (size_t i = 0; i < numbers.size(); ++i) {
    scale.ticks.push_back({numbers[i].value() * size, texts[i]});
  }
}

void linear_ticks(Scale& scale, const Axis& axis, Range ends, const ScaleWish& wish) {
  const double largest = std::max(std::fabs(ends.low), std::fabs(ends.high));
  const Unit unit = readable_unit(axis.unit, largest, wish.alphabet);
  scale.unit = unit.name;
  ends = {ends.low / unit.size, ends.high / unit.size};
  const bool low_out = wish.to_ticks && !axis.low;
  const bool high_out = wish.to_ticks && !axis.high;
  Step step{1, magnitude((ends.high - ends.low) / static_cast<double>(wish.ticks_most)) - 1};
  const bool whole = wish.whole && unit.size == 1 && ends.high - ends.low >= 2;
  if (whole && step.exponent < 0) step.exponent = 0;
  Steps steps = steps_in(ends, step.value(), low_out, high_out);
  while (steps.count() > wish.ticks_most) {
    step = step.next();
    steps = steps_in(ends, step.value(), low_out, high_out);
  }
  std::vector<Decimal> numbers;
  numbers.reserve(steps.count());
  for (int64_t i = steps.first; i <= steps.last; ++i) {
    numbers.push_back({i * step.digits, step.exponent});
  }
  add_texts(scale, numbers, unit.size, wish.alphabet);
  if (scale.ticks.empty()) return;
  if (low_out) scale.low = std::min(scale.low, scale.ticks.front().at);
  if (high_out) scale.high = std::max(scale.high, scale.ticks.back().at);
}

// All numbers from low to high that are one of `digits` times a power of ten.
std::vector<Decimal> numbers_between(double low, double high, const std::vector<int64_t>& digits) {
  std::vector<Decimal> numbers;
  for (int exponent = magnitude(low); exponent <= magnitude(high); ++exponent) {
    for (const int64_t digit : digits) {
      const Decimal number{digit, exponent};
      const double value = number.value();
      if (value >= low * (1 - hair) && value <= high * (1 + hair)) numbers.push_back(number);
    }
  }
  return numbers;
}

std::vector<Decimal> logarithmic_numbers(const Scale& scale, const ScaleWish& wish) {
  const std::vector<Decimal> decades = numbers_between(scale.low, scale.high, {1});
  if (decades.size() < decades_enough) {
    for (const std::vector<int64_t>& digits : {std::vector<int64_t>{1, 2, 5}, {1, 3}, {1}}) {
      std::vector<Decimal> numbers = numbers_between(scale.low, scale.high, digits);
      if (numbers.size() <= wish.ticks_most) return numbers;
    }
  }
  const size_t every = (decades.size() + wish.ticks_most - 1) / wish.ticks_most;
  std::vector<Decimal> some;
  for (size_t i = 0; i < decades.size(); i += every) some.push_back(decades[i]);
  return some;
}

void logarithmic_ticks(Scale& scale, const Axis& axis, const ScaleWish& wish) {
  if (wish.to_ticks) {
    // Outward to the next number that could be a tick: there is one within a factor of 2.5.
    const Range ends{scale.low, scale.high};
    if (!axis.low) {
      scale.low = numbers_between(ends.low / 3, ends.low, {1, 2, 5}).back().value();
    }
    if (!axis.high) {
      scale.high = numbers_between(ends.high, ends.high * 3, {1, 2, 5}).front().value();
    }
  }
  const std::vector<Decimal> numbers = logarithmic_numbers(scale, wish);
  if (numbers.size() < numbers_enough && scale.high < scale.low * 10) {
    // Less than a few numbers apart, the axis is nearly a linear one.
    ScaleWish inner = wish;
    inner.to_ticks = false;
    linear_ticks(scale, axis, {scale.low, scale.high}, inner);
    return;
  }
  const bool duration = is_duration(axis.unit);
  scale.unit = duration ? "" : readable_unit(axis.unit, 0, wish.alphabet).name;
  scale.ticks.reserve(numbers.size());
  for (const Decimal& number : numbers) {
    scale.ticks.push_back({number.value(), duration
                                               ? duration_alone(number, axis.unit, wish.alphabet)
                                               : number_alone(number, wish.alphabet)});
  }
  if (numbers_between(scale.low, scale.high, {1}).size() > decades_with_minor) return;
  for (const Decimal& one : numbers_between(scale.low, scale.high, {1, 2, 3, 4, 5, 6, 7, 8, 9})) {
    if (std::find(numbers.begin(), numbers.end(), one) == numbers.end()) {
      scale.minor.push_back(one.value());
    }
  }
}

// Ticks at the values that the data has; false: they are too few, too many or not round.
bool ticks_of_data(Scale& scale, const Axis& axis, const ScaleWish& wish) {
  if (wish.places.size() < places_least || wish.places.size() > wish.ticks_most) return false;
  // They have to tell where both ends are.
  if (scale.share(wish.places.front()) > place_near_end) return false;
  if (scale.share(wish.places.back()) < 1 - place_near_end) return false;
  const double largest = std::max(std::fabs(scale.low), std::fabs(scale.high));
  const Unit unit = readable_unit(axis.unit, largest, wish.alphabet);
  std::vector<Decimal> numbers;
  for (const double place : wish.places) {
    const std::optional<Decimal> number = as_round_number(place / unit.size);
    if (!number || !scale.holds(place)) return false;
    numbers.push_back(*number);
  }
  scale.unit = unit.name;
  if (!scale.logarithmic) {
    add_texts(scale, numbers, unit.size, wish.alphabet);
    return true;
  }
  for (size_t i = 0; i < numbers.size(); ++i) {
    scale.ticks.push_back({wish.places[i], number_alone(numbers[i], wish.alphabet)});
  }
  return true;
}

}  // namespace

void Range::take(double value) {
  low = std::min(low, value);
  high = std::max(high, value);
}

double Scale::share(double value) const {
  if (!logarithmic) return (value - low) / (high - low);
  const double from = portable_log(low);
  return (portable_log(std::max(value, low / 1e9)) - from) / (portable_log(high) - from);
}

Scale make_scale(const Axis& axis, const Range& data, const ScaleWish& wish) {
  COTERIE_ASSERT(wish.ticks_most >= 2);
  Scale scale;
  if (!axis.names.empty()) {
    // Along a width each name has a slot; up a height there is room enough between them.
    const double beyond = wish.to_ticks && axis.names.size() > 1 ? 0.2 : 0.5;
    scale.low = -beyond;
    scale.high = static_cast<double>(axis.names.size() - 1) + beyond;
    scale.ticks.reserve(axis.names.size());
    for (size_t i = 0; i < axis.names.size(); ++i) {
      scale.ticks.push_back({static_cast<double>(i), axis.names[i]});
    }
    return scale;
  }
  const Range ends = ends_of(axis, data, wish);
  scale.low = ends.low;
  scale.high = ends.high;
  scale.logarithmic = axis.logarithmic;
  if (ticks_of_data(scale, axis, wish)) return scale;
  if (scale.logarithmic) {
    logarithmic_ticks(scale, axis, wish);
  } else {
    linear_ticks(scale, axis, ends, wish);
  }
  return scale;
}

namespace {

constexpr double name_least = 4;  // of the size of the letters: less tells nothing

bool numbers_touch(const Scale& scale, const NumberRoom& room) {
  double end = -1e9;
  for (const Tick& tick : scale.ticks) {
    const double half = width_of(tick.text, room.lettering) / 2;
    const double middle = number_middle(scale, tick, room);
    if (middle - half < end + room.gap - 0.01) return true;
    end = middle + half;
  }
  return false;
}

void keep_every(Scale& scale, size_t which) {
  std::vector<Tick> kept;
  for (size_t i = 0; i < scale.ticks.size(); i += which) kept.push_back(scale.ticks[i]);
  scale.ticks = std::move(kept);
}

}  // namespace

void thin_names(Scale& scale, double length, double apart) {
  const double now = length / static_cast<double>(scale.ticks.size());
  keep_every(scale, static_cast<size_t>(std::max(std::ceil(apart / now), 1.0)));
}

double number_middle(const Scale& scale, const Tick& tick, const NumberRoom& room) {
  const double half = width_of(tick.text, room.lettering) / 2;
  const double first = half - room.before;
  return std::clamp(scale.share(tick.at) * room.length, first,
                    std::max(first, room.length + room.after - half));
}

Scale fitting_scale(const Axis& axis, const Range& range, ScaleWish wish, const NumberRoom& room) {
  Scale scale = make_scale(axis, range, wish);
  if (!axis.names.empty()) {
    const double least = name_least * room.lettering.size_px + room.gap;
    const double apart = room.length / static_cast<double>(axis.names.size());
    thin_names(scale, room.length, least);
    const double slot = std::max(std::ceil(least / apart), 1.0) * apart - room.gap;
    for (Tick& tick : scale.ticks) tick.text = shortened(tick.text, slot, room.lettering);
  }
  wish.places.clear();
  while (axis.names.empty() && numbers_touch(scale, room) && wish.ticks_most > 2) {
    scale = make_scale(axis, range, wish);
    --wish.ticks_most;
  }
  while (numbers_touch(scale, room) && scale.ticks.size() > 1) keep_every(scale, 2);
  return scale;
}

}  // namespace coterie::picture
