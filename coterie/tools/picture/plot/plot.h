// A Plot is a chart of results: points with their errors beside what theory says. It is a plain
// value; svg.h draws it for a page, text.h for a terminal. Its title states the finding ("Four
// replicas are worse than three"), not the axes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace coterie::picture {

struct Axis {
  std::string label;  // "replicas"
  // "ms", "%"; empty: a plain number. Durations (ns, us, ms, s, min, h, days) are shown in the one
  // of them that reads best.
  std::string unit = {};
  bool logarithmic = false;  // REQUIRES: all values > 0; others are left out and counted
  std::optional<double> low = {}, high = {};  // none: from the data
  // Not empty: the axis has these places instead of numbers, at 0, 1, 2 ... Names of x get a row
  // each, with what is measured along it, so that long ones can be read; a curve that is a line or
  // steps makes them stand below the plot instead.
  std::vector<std::string> names = {};
  // x only: seconds of the run that is drawn beside it. Both then share one cursor.
  bool time = false;
};

struct PlotPoint {
  double x = 0;
  double y = 0;
  double standard_error = 0;  // drawn as a bar of two of them each way
};

struct Curve {
  // What it is decides how it looks, the same on every page: the measured ones are marks with error
  // bars, theory a line, the course's version a dashed line. Curves of the same name belong
  // together and share a colour: "fixed timeout", measured and as theory has it.
  enum class Role : uint8_t { measured, theory, course, other };
  // Steps hold their value up to the next point, the last one to Axis::high where that is given.
  enum class Shape : uint8_t { usual, line, steps, bars, points };

  std::string name;
  Role role = Role::measured;
  std::vector<PlotPoint> points = {};
  Shape shape = Shape::usual;
};

// A moment or value worth a word: a line across the plot with its text.
struct PlotMark {
  double at = 0;
  std::string text;
  bool on_y = false;  // a height instead of a place on x
};

struct Plot {
  std::string title;
  Axis x, y;
  std::vector<Curve> curves;
  std::vector<PlotMark> marks;
};

}  // namespace coterie::picture
