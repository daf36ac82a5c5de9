// Prepares a Plot for drawing, once for the page and for the terminal: texts are
// readable, values finite, roles have become signs and strokes, and what had to be
// left out is said in a note.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/plot/scale.h"

namespace coterie::picture {

inline constexpr size_t traces_max = 12;
inline constexpr size_t plot_marks_max = 12;
inline constexpr size_t places_max = 40;  // names on an axis

// A curve, ready to be drawn.
struct Trace {
  enum class Stroke : uint8_t { none, thin, full, steps };

  std::string name;
  Curve::Role role = Curve::Role::measured;
  std::vector<PlotPoint> points;  // errors are 0 or finite
  Stroke stroke = Stroke::none;
  bool sequence = false;  // x rises from point to point: many of them make a line
  bool signs = false;     // a sign at its points
  // A sign on its line now and then: there are others that only the colour would tell it from.
  bool signs_along = false;
  bool bars = false;
  // Curves of one name belong together: they share a colour, and one entry of the legend.
  size_t entry = 0;
};

// A name of the legend.
struct Entry {
  enum class Colour : uint8_t { theory, course, series };

  std::string name;
  Colour colour = Colour::series;
  size_t series = 0;  // which of them: chooses colour and sign
  std::vector<size_t> traces;
};

struct PlotContent {
  std::string title;
  Axis x, y;
  std::vector<Trace> traces;
  std::vector<Entry> entries;
  std::vector<PlotMark> marks;
  Range x_range, y_range;                 // with errors and marks
  std::vector<double> x_places;           // the different x of what was measured, if they are few
  bool x_whole = false, y_whole = false;  // all values are whole numbers
  bool on_places = false;  // x has names, and no curve runs over them: a row for each name
  std::vector<std::string> notes;
};

PlotContent plot_content(const Plot& plot, Alphabet alphabet);

// What a plot says in words: of its axes, its points, and what it leaves out.

// "replicas", "latency, ms"
std::string axis_title(const Axis& axis, const Scale& scale);
// "measured: replicas 3, availability 99.9702 ± 0.0012 %"
std::string point_text(const PlotContent& content, const Trace& trace, const PlotPoint& point,
                       Alphabet alphabet);
// "3.5 ms", "99.97 ± 0.12 %", or the name at that place
std::string value_on(const Axis& axis, double value, double error, Alphabet alphabet);
// What is said of a mark whose text has no room: "At 3.5 ms: the leader crashes."
std::string mark_note(const PlotContent& content, const PlotMark& mark, Alphabet alphabet);
// "3 values are", "1 value is"
std::string counted(size_t count, std::string_view what);

// What several curves have at the same place of x: rows of a name, bars beside each other.

bool has_bars(const PlotContent& content);

// At a name of x: what one curve has there as bars or signs.
struct Lane {
  size_t trace = 0;
  std::vector<PlotPoint> points;  // one, usually
  std::string text;               // its value, or from where to where several go
};
// By name. REQUIRES: content.on_places.
std::vector<std::vector<Lane>> lanes_of(const PlotContent& content, Alphabet alphabet);
size_t place_of(const PlotPoint& point);  // which name it is at

// Bars over numbers stand beside each other at their place, as many as there are curves of them.
struct BarRoom {
  double width = 0;  // of one bar
  size_t curves = 0;
};
// `length` is that of the axis, in whatever unit the width shall be.
BarRoom bar_room(const PlotContent& content, const Scale& x, double length);

}  // namespace coterie::picture
