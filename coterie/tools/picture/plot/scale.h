// A Scale maps values to places on an axis, linear or logarithmic, and chooses the ticks. It serves
// a page and a terminal alike: it knows shares of the axis, not pixels.
//
// Ticks are 1, 2 or 5 times a power of ten apart (Heckbert, "Nice numbers for graph labels",
// Graphics Gems 1990). On a logarithmic axis they are the decades, or where there are few, some
// numbers between them.
#pragma once

#include <cstddef>
#include <limits>
#include <string>
#include <vector>

#include "coterie/tools/picture/plot/number.h"
#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/plot/text_width.h"

namespace coterie::picture {

struct Range {
  double low = std::numeric_limits<double>::infinity();
  double high = -std::numeric_limits<double>::infinity();

  void take(double value);
  bool empty() const { return low > high; }
};

struct Tick {
  double at = 0;  // in the axis's own unit
  std::string text;
};

inline constexpr size_t ticks_usual = 9;  // and three at least, for any range

struct ScaleWish {
  size_t ticks_most = ticks_usual;  // REQUIRES: >= 2
  bool to_ticks = false;            // the ends are round numbers too
  bool from_zero = false;           // bars say how much by their length
  bool whole = false;               // counts: nothing is between 2 and 3 replicas
  // The values that the data has, rising. Where they are few and round they are the ticks.
  std::vector<double> places = {};
  Alphabet alphabet = Alphabet::unicode;
};

struct Scale {
  double low = 0, high = 1;   // low < high
  bool logarithmic = false;   // then low > 0
  std::vector<Tick> ticks;    // within low and high, rising
  std::vector<double> minor;  // smaller marks between the decades
  std::string unit;           // in which the ticks are; empty where they say it themselves

  double share(double value) const;  // 0 at low, 1 at high; less or more outside
  bool holds(double value) const { return value >= low && value <= high; }
};

// `data` are the values to be shown; empty: none. Ends that the axis names are kept, unless they
// make no sense.
Scale make_scale(const Axis& axis, const Range& data, const ScaleWish& wish = {});

// How many numbers or names have room along an axis? As many as do not touch each other, measured
// in pixels for a page and in columns for a terminal.

// The room for the numbers along an axis.
struct NumberRoom {
  double length = 0;             // of the axis
  double before = 0, after = 0;  // a number at its end may stand out so far
  double gap = 10;               // between two
  Lettering lettering = {};
};

// The middle of a number below its place, moved where it would stand out too far.
double number_middle(const Scale& scale, const Tick& tick, const NumberRoom& room);
// With as many ticks as have room for their numbers.
Scale fitting_scale(const Axis& axis, const Range& range, ScaleWish wish, const NumberRoom& room);

// Of names up a height those that are `apart` at least. REQUIRES: scale.ticks is not empty.
void thin_names(Scale& scale, double length, double apart);

}  // namespace coterie::picture
