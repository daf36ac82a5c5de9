// See content.h.
#include "coterie/tools/picture/plot/content.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <iterator>
#include <limits>
#include <set>

#include <fmt/format.h>

namespace coterie::picture {

namespace {

constexpr size_t title_bytes_max = 400;
constexpr size_t name_bytes_max = 120;
constexpr size_t distinct_places_max = 9;

bool is_whole(double value) { return std::floor(value) == value; }

Axis readable_axis(Axis axis, Alphabet alphabet, std::vector<std::string>& notes) {
  axis.label = readable(axis.label, name_bytes_max, alphabet);
  if (axis.names.size() > places_max) {
    notes.push_back(counted(axis.names.size() - places_max, "name") + " left out.");
    axis.names.resize(places_max);
  }
  for (std::string& name : axis.names) name = readable(name, name_bytes_max, alphabet);
  if (!axis.names.empty()) axis.logarithmic = false;
  return axis;
}

// Why a value has no place on the axis; a plot counts them by reason.
struct LeftOut {
  size_t not_finite = 0, not_positive = 0, nameless = 0;

  bool takes(const Axis& axis, double value) {
    if (!is_drawable(value)) return ++not_finite, false;
    if (axis.logarithmic && value <= 0) return ++not_positive, false;
    const auto places = static_cast<double>(axis.names.size());
    if (places > 0 && (value < -0.5 || value >= places - 0.5)) return ++nameless, false;
    return true;
  }
  void tell(std::vector<std::string>& notes) const {
    if (not_finite > 0) notes.push_back(counted(not_finite, "value") + " no finite number.");
    if (not_positive > 0) {
      notes.push_back(counted(not_positive, "value") +
                      " not above 0, and has no place on a logarithmic axis.");
    }
    if (nameless > 0) notes.push_back(counted(nameless, "value") + " at no name of the axis.");
  }
};

void take_points(PlotContent& content, const Curve& curve, Trace& trace, LeftOut& left_out) {
  trace.points.reserve(curve.points.size());
  for (PlotPoint point : curve.points) {
    if (!left_out.takes(content.x, point.x) || !left_out.takes(content.y, point.y)) continue;
    if (!is_drawable(point.standard_error)) point.standard_error = 0;
    point.standard_error = std::fabs(point.standard_error);
    trace.points.push_back(point);
  }
}

// Bars are as wide as their places are apart, also the first and the last.
void widen_for_bars(PlotContent& content) {
  std::set<double> places;
  for (const Trace& trace : content.traces) {
    if (!trace.bars) continue;
    for (const PlotPoint& point : trace.points) places.insert(point.x);
  }
  if (places.empty() || !content.x.names.empty()) return;
  const Range ends{*places.begin(), *places.rbegin()};
  const bool logarithmic = content.x.logarithmic;
  double apart = places.size() > 1 ? std::numeric_limits<double>::infinity() : logarithmic ? 4 : 1;
  for (auto place = std::next(places.begin()); place != places.end(); ++place) {
    const double before = *std::prev(place);
    apart = std::min(apart, logarithmic ? *place / before : *place - before);
  }
  const double half = logarithmic ? std::sqrt(apart) : apart / 2;
  content.x_range.take(logarithmic ? ends.low / half : ends.low - half);
  content.x_range.take(logarithmic ? ends.high * half : ends.high + half);
}

// Errors widen the range, but not past what a value cannot pass: 0 where none is below, 100 %.
void measure_ranges(PlotContent& content) {
  Range values;
  for (const Trace& trace : content.traces) {
    for (const PlotPoint& point : trace.points) {
      content.x_range.take(point.x);
      values.take(point.y);
    }
  }
  if (values.empty()) return;
  content.y_range = values;
  constexpr double anything = std::numeric_limits<double>::infinity();
  const double floor = content.y.logarithmic ? values.low / 3 : values.low >= 0 ? 0 : -anything;
  const double ceiling = content.y.unit == "%" && values.high <= 100 ? 100 : anything;
  for (const Trace& trace : content.traces) {
    for (const PlotPoint& point : trace.points) {
      if (point.standard_error == 0) continue;
      content.y_range.take(std::max(point.y - 2 * point.standard_error, floor));
      content.y_range.take(std::min(point.y + 2 * point.standard_error, ceiling));
    }
  }
}

void take_marks(PlotContent& content, const Plot& plot, Alphabet alphabet, LeftOut& left_out) {
  for (const PlotMark& mark : plot.marks) {
    if (content.marks.size() == plot_marks_max) {
      content.notes.push_back(counted(plot.marks.size() - plot_marks_max, "mark") + " left out.");
      break;
    }
    if (!left_out.takes(mark.on_y ? content.y : content.x, mark.at)) continue;
    (mark.on_y ? content.y_range : content.x_range).take(mark.at);
    content.marks.push_back({mark.at, readable(mark.text, name_bytes_max, alphabet), mark.on_y});
  }
}

// Where was measured? A line of theory between these places has no say in it.
void look_at_places(PlotContent& content) {
  const auto measured = [](const Trace& trace) { return trace.signs || trace.bars; };
  const bool any = std::ranges::any_of(
      content.traces, [&](const Trace& trace) { return measured(trace) && !trace.points.empty(); });
  std::set<double> places;
  content.x_whole = !content.x.time;
  content.y_whole = true;
  for (const Trace& trace : content.traces) {
    for (const PlotPoint& point : trace.points) {
      content.y_whole = content.y_whole && is_whole(point.y);
      if (any && !measured(trace)) continue;
      content.x_whole = content.x_whole && is_whole(point.x);
      if (any && places.size() <= distinct_places_max) places.insert(point.x);
    }
  }
  if (!content.x.time && places.size() <= distinct_places_max) {
    content.x_places.assign(places.begin(), places.end());
  }
}

bool rises(const std::vector<PlotPoint>& points) {
  return std::ranges::adjacent_find(points, std::ranges::greater_equal{}, &PlotPoint::x) ==
         points.end();
}

// Theory alone is drawn in ink, the course's version alone in its own colour; every other name
// takes the next of the series.
void choose_colours(PlotContent& content) {
  size_t series = 0;
  bool theory = false, course = false;
  for (Entry& entry : content.entries) {
    const auto all = [&](Curve::Role role) {
      return std::ranges::all_of(entry.traces,
                                 [&](size_t i) { return content.traces[i].role == role; });
    };
    if (!theory && all(Curve::Role::theory)) {
      entry.colour = Entry::Colour::theory;
      theory = true;
    } else if (!course && all(Curve::Role::course)) {
      entry.colour = Entry::Colour::course;
      course = true;
    } else {
      entry.series = series++;
    }
  }
}

// Lines in the colours of series have no sign that tells them apart, unless they are given one.
void mark_lines(PlotContent& content) {
  std::vector<Trace*> bare;
  for (Trace& trace : content.traces) {
    const Entry& entry = content.entries[trace.entry];
    const bool known =
        entry.colour != Entry::Colour::series || std::ranges::any_of(entry.traces, [&](size_t i) {
          return content.traces[i].signs || content.traces[i].bars;
        });
    if (!known) bare.push_back(&trace);
  }
  for (Trace* trace : bare) trace->signs_along = bare.size() > 1;
}

// Measured points are not joined where a line of the same name, or the only theory, runs by them.
void part_from_theory(PlotContent& content) {
  size_t measured = 0;
  bool theory = false;
  for (const Trace& trace : content.traces) {
    if (trace.role == Curve::Role::measured) ++measured;
    theory = theory || (trace.role == Curve::Role::theory && trace.stroke != Trace::Stroke::none);
  }
  for (Trace& trace : content.traces) {
    if (trace.stroke != Trace::Stroke::thin) continue;
    const std::vector<size_t>& kin = content.entries[trace.entry].traces;
    const bool line = std::ranges::any_of(
        kin, [&](size_t i) { return content.traces[i].stroke == Trace::Stroke::full; });
    if (line || (theory && measured == 1)) trace.stroke = Trace::Stroke::none;
  }
}

// Where one name stands for what was measured and for what was predicted, the reader has to know
// which is which.
void explain_roles(PlotContent& content) {
  bool theory = false, course = false;
  std::string with_theory;
  for (const Entry& entry : content.entries) {
    const auto has = [&](Curve::Role role) {
      return std::ranges::any_of(entry.traces,
                                 [&](size_t i) { return content.traces[i].role == role; });
    };
    if (has(Curve::Role::theory)) with_theory += (with_theory.empty() ? "" : " and ") + entry.name;
    if (!has(Curve::Role::measured)) continue;
    theory = theory || has(Curve::Role::theory);
    course = course || has(Curve::Role::course);
  }
  if (!theory && !course) return;
  // Measurements without a theory of their own have a line too, which only joins them.
  const bool joined = std::ranges::any_of(content.traces, [](const Trace& one) {
    return one.role == Curve::Role::measured && one.stroke != Trace::Stroke::none;
  });
  std::string note = "Marks are measured";
  if (theory) note += joined ? "; lines are theory only for " + with_theory : ", lines are theory";
  if (course)
    note += theory && !joined ? ", dashed ones the course's" : ", dashed lines are the course's";
  content.notes.push_back(note + ".");
}

// Sign, stroke or bars of one curve. Its role says how it looks, the same on every page: marks for
// what was measured, a line for theory, a dashed one for the course's version. `names`: x has names
// instead of numbers.
void choose_form(Trace& trace, Curve::Shape shape, bool names) {
  using Role = Curve::Role;
  using Shape = Curve::Shape;
  using Stroke = Trace::Stroke;
  trace.sequence = !names && shape != Shape::points && rises(trace.points);
  const bool predicted = trace.role == Role::theory || trace.role == Role::course;
  switch (shape) {
    case Shape::usual:
      trace.signs = !predicted;
      if (predicted || trace.role == Role::other) {
        trace.stroke = Stroke::full;
      } else if (trace.sequence) {
        trace.stroke = Stroke::thin;
      }
      break;
    case Shape::line:
      trace.signs = !predicted;
      trace.stroke = Stroke::full;
      break;
    case Shape::steps:
      trace.stroke = Stroke::steps;
      break;
    case Shape::bars:
      trace.bars = true;
      break;
    case Shape::points:
      trace.signs = true;
      break;
  }
}

}  // namespace

PlotContent plot_content(const Plot& plot, Alphabet alphabet) {
  PlotContent content;
  content.title = readable(plot.title, title_bytes_max, alphabet);
  content.x = readable_axis(plot.x, alphabet, content.notes);
  content.y = readable_axis(plot.y, alphabet, content.notes);
  content.on_places = !plot.x.names.empty();
  LeftOut left_out;
  for (const Curve& curve : plot.curves) {
    if (content.traces.size() == traces_max) {
      content.notes.push_back(counted(plot.curves.size() - traces_max, "curve") + " left out.");
      break;
    }
    Trace trace;
    trace.name = readable(curve.name, name_bytes_max, alphabet);
    trace.role = curve.role;
    take_points(content, curve, trace, left_out);
    choose_form(trace, curve.shape, !plot.x.names.empty());
    if (curve.shape == Curve::Shape::line || curve.shape == Curve::Shape::steps) {
      content.on_places = false;
    }
    auto entry = std::ranges::find_if(content.entries, [&](const Entry& one) {
      return !one.name.empty() && one.name == trace.name;
    });
    if (entry == content.entries.end()) {
      entry = content.entries.insert(entry, Entry{trace.name, Entry::Colour::series, 0, {}});
    }
    entry->traces.push_back(content.traces.size());
    trace.entry = static_cast<size_t>(entry - content.entries.begin());
    content.traces.push_back(std::move(trace));
  }
  choose_colours(content);
  mark_lines(content);
  part_from_theory(content);
  explain_roles(content);
  measure_ranges(content);
  widen_for_bars(content);
  take_marks(content, plot, alphabet, left_out);
  left_out.tell(content.notes);
  look_at_places(content);
  return content;
}

std::string counted(size_t count, std::string_view what) {
  return fmt::format("{} {}{}", count, what, count == 1 ? " is" : "s are");
}

std::string axis_title(const Axis& axis, const Scale& scale) {
  if (scale.unit.empty()) return axis.label;
  return axis.label.empty() ? scale.unit : axis.label + ", " + scale.unit;
}

std::string value_on(const Axis& axis, double value, double error, Alphabet alphabet) {
  if (!axis.names.empty()) return axis.names[static_cast<size_t>(std::floor(value + 0.5))];
  std::string text = value_text(value, error, axis.unit, alphabet);
  if (error > 0) {
    text += alphabet == Alphabet::ascii ? " +- " : " ± ";
    text += value_text(error, error, axis.unit, alphabet);
  }
  const std::string unit = readable_unit(axis.unit, 0, alphabet).name;
  return unit.empty() ? text : text + " " + unit;
}

std::string mark_note(const PlotContent& content, const PlotMark& mark, Alphabet alphabet) {
  const Axis& axis = mark.on_y ? content.y : content.x;
  return "At " + value_on(axis, mark.at, 0, alphabet) + ": " + mark.text + ".";
}

std::string point_text(const PlotContent& content, const Trace& trace, const PlotPoint& point,
                       Alphabet alphabet) {
  const auto labelled = [](const Axis& axis, const std::string& value) {
    return axis.label.empty() || !axis.names.empty() ? value : axis.label + " " + value;
  };
  return (trace.name.empty() ? "" : trace.name + ": ") +
         labelled(content.x, value_on(content.x, point.x, 0, alphabet)) + ", " +
         labelled(content.y, value_on(content.y, point.y, 2 * point.standard_error, alphabet));
}

bool has_bars(const PlotContent& content) {
  return std::ranges::any_of(content.traces, [](const Trace& trace) { return trace.bars; });
}

size_t place_of(const PlotPoint& point) { return static_cast<size_t>(std::floor(point.x + 0.5)); }

std::vector<std::vector<Lane>> lanes_of(const PlotContent& content, Alphabet alphabet) {
  std::vector<std::vector<Lane>> lanes(content.x.names.size());
  for (size_t i = 0; i < content.traces.size(); ++i) {
    if (!content.traces[i].bars && !content.traces[i].signs) continue;
    for (const PlotPoint& point : content.traces[i].points) {
      std::vector<Lane>& place = lanes[place_of(point)];
      if (place.empty() || place.back().trace != i) place.push_back({i, {}, {}});
      place.back().points.push_back(point);
    }
  }
  const auto lower = [](const PlotPoint& a, const PlotPoint& b) { return a.y < b.y; };
  for (std::vector<Lane>& place : lanes) {
    for (Lane& lane : place) {
      const auto [low, high] = std::minmax_element(lane.points.begin(), lane.points.end(), lower);
      const auto told = [&](const PlotPoint& point) {
        if (!content.y.names.empty()) return value_on(content.y, point.y, 0, alphabet);
        return value_text(point.y, 2 * point.standard_error, content.y.unit, alphabet);
      };
      lane.text = low == high ? told(*low) : told(*low) + " to " + told(*high);
    }
  }
  return lanes;
}

BarRoom bar_room(const PlotContent& content, const Scale& x, double length) {
  constexpr double share = 0.8;  // of the room between two places
  BarRoom room;
  std::set<double> places;
  for (const Trace& trace : content.traces) {
    if (!trace.bars) continue;
    ++room.curves;
    for (const PlotPoint& point : trace.points) places.insert(x.share(point.x) * length);
  }
  double apart = length;
  for (auto place = places.begin(); place != places.end(); ++place) {
    if (place != places.begin()) apart = std::min(apart, *place - *std::prev(place));
  }
  if (room.curves > 0) room.width = apart * share / static_cast<double>(room.curves);
  return room;
}

}  // namespace coterie::picture
