// See marks.h.
#include "coterie/tools/picture/plot/marks.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <set>

#include <fmt/format.h>

#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/frame.h"
#include "coterie/tools/picture/plot/labels.h"
#include "coterie/tools/picture/plot/scale.h"

namespace coterie::picture {

namespace {

constexpr double point_room_px = 7;    // points that are closer become a line
constexpr double sign_every_px = 130;  // on a line that needs them
constexpr double sign_half_px = 3.7;
constexpr size_t scattered_max = 400;  // more points are looked through for hidden ones
constexpr double bar_px_max = 46;
constexpr double beside_px = 3;

class CurvePen {
 public:
  // `named`: the curves have their names at their ends.
  CurvePen(SvgWriter& svg, const PlotContent& content, const Frame& frame, Ink& ink, bool named)
      : paper_(svg), content_(content), frame_(frame), ink_(ink), named_(named) {}

  void draw(const Trace& trace);
  void bars();
  void tell(std::vector<std::string>& notes) const;

 private:
  bool is_dense(const Trace& trace) const;
  std::vector<Spot> spots_of(const Trace& trace) const;
  struct ErrorBar {
    double low, high;  // pixels, within the plot
  };
  ErrorBar error_bar(const PlotPoint& point) const;
  std::string error_path(const PlotPoint& point, double x);
  void errors(const Trace& trace);
  void band(const Trace& trace);
  std::vector<Spot> line_of(const Trace& trace, std::vector<Spot> spots) const;
  void stroke(const Trace& trace, const std::vector<Spot>& line, bool dense);
  void signs_along(const Trace& trace, const std::vector<Spot>& line);
  void signs(const Trace& trace, const std::vector<Spot>& spots);

  SvgWriter& paper_;
  const PlotContent& content_;
  const Frame& frame_;
  Ink& ink_;
  bool named_;
  size_t outside_ = 0, hidden_ = 0;
  bool errors_seen_ = false, errors_small_ = false, band_seen_ = false;
};

bool CurvePen::is_dense(const Trace& trace) const {
  const double room = frame_.area.right - frame_.area.left;
  return (trace.sequence || trace.stroke != Trace::Stroke::none) &&
         static_cast<double>(trace.points.size()) > room / point_room_px;
}

std::vector<Spot> CurvePen::spots_of(const Trace& trace) const {
  std::vector<Spot> spots;
  spots.reserve(trace.points.size());
  // Between names nothing is measured: curves at the same one may lie beside each other.
  const auto place = static_cast<double>(&trace - content_.traces.data());
  const double middle = static_cast<double>(content_.traces.size() - 1) / 2;
  const double shift = content_.y.names.empty() ? 0 : (place - middle) * beside_px;
  for (const PlotPoint& point : trace.points) {
    const Spot spot = frame_.spot_of(point);
    spots.push_back({spot.x, spot.y + shift});
  }
  return spots;
}

void CurvePen::draw(const Trace& trace) {
  const bool dense = is_dense(trace);
  const std::vector<Spot> spots = spots_of(trace);
  paper_.open(look_of(content_.entries[trace.entry]));
  if (dense) {
    band(trace);
  } else {
    errors(trace);
  }
  if (trace.stroke != Trace::Stroke::none || dense) stroke(trace, line_of(trace, spots), dense);
  if (trace.signs && !dense) signs(trace, spots);
  for (const PlotPoint& point : trace.points) {
    if (trace.signs && (!frame_.x.holds(point.x) || !frame_.y.holds(point.y))) ++outside_;
  }
  paper_.close();
}

CurvePen::ErrorBar CurvePen::error_bar(const PlotPoint& point) const {
  const double error = 2 * point.standard_error;
  const double lowest =
      frame_.y.logarithmic ? std::max(point.y - error, frame_.y.low / 10) : point.y - error;
  const auto within = [&](double y) {
    return std::clamp(frame_.y_px(y), frame_.area.top, frame_.area.bottom);
  };
  return {within(lowest), within(point.y + error)};
}

// What is no longer than a mark would only look like dirt.
std::string CurvePen::error_path(const PlotPoint& point, double x) {
  if (point.standard_error == 0) return {};
  const auto [low, high] = error_bar(point);
  const bool seen = low - high > 2 * (sign_half_px + 2);
  (seen ? errors_seen_ : errors_small_) = true;
  if (!seen) return {};
  ink_.line(x, low, x, high);
  return "M" + px(x) + " " + px(low) + "V" + px(high);
}

void CurvePen::errors(const Trace& trace) {
  std::string d;
  for (const PlotPoint& point : trace.points) {
    if (frame_.x.holds(point.x)) d += error_path(point, frame_.x_px(point.x));
  }
  paper_.path("p-error", d);
}

// Where points are close their errors are one area.
void CurvePen::band(const Trace& trace) {
  const auto none = [](const PlotPoint& point) { return point.standard_error == 0; };
  if (std::all_of(trace.points.begin(), trace.points.end(), none)) return;
  std::vector<Spot> above, below;
  for (const PlotPoint& point : trace.points) {
    if (!frame_.x.holds(point.x)) continue;
    const auto [low, high] = error_bar(point);
    above.push_back({frame_.x_px(point.x), high});
    below.push_back({frame_.x_px(point.x), low});
  }
  band_seen_ = true;
  above = edge_of(above, Edge::upper);
  below = edge_of(below, Edge::lower);
  above.insert(above.end(), below.rbegin(), below.rend());
  paper_.path("p-band", path_within(above, frame_.area));
}

std::vector<Spot> CurvePen::line_of(const Trace& trace, std::vector<Spot> spots) const {
  if (trace.stroke == Trace::Stroke::steps) {
    // The last value holds to the end of an axis whose end is known.
    if (!spots.empty() && content_.x.high) {
      spots.push_back({frame_.x_px(frame_.x.high), spots.back().y});
    }
    spots = as_steps(spots);
  }
  return thinned(spots);
}

void CurvePen::stroke(const Trace& trace, const std::vector<Spot>& line, bool dense) {
  for (size_t i = 1; i < line.size(); ++i) {
    Spot a = line[i - 1], b = line[i];
    if (clip(a, b, frame_.area)) ink_.line(a.x, a.y, b.x, b.y);
  }
  std::string_view look = line_look(trace.role);
  if (trace.role == Curve::Role::measured && trace.stroke != Trace::Stroke::steps) {
    look = dense ? "p-line p-fine" : trace.stroke == Trace::Stroke::thin ? "p-joined" : look;
  }
  paper_.path(look, path_within(line, frame_.area));
  // Of two lines one is known by the other.
  if (trace.signs && dense && content_.entries.size() > 2) signs_along(trace, line);
  // So are lines that have their names at their ends.
  if (trace.signs_along && !named_) {
    paper_.open("p-open");
    signs_along(trace, line);
    paper_.close();
  }
}

void CurvePen::signs_along(const Trace& trace, const std::vector<Spot>& line) {
  const size_t series = content_.entries[trace.entry].series;
  const double first = sign_every_px * (0.3 + 0.23 * static_cast<double>(series % 4));
  for (const Spot& place : places_along(line, frame_.area, first, sign_every_px)) {
    paper_.sign(series, place.x, place.y);
  }
}

void CurvePen::signs(const Trace& trace, const std::vector<Spot>& spots) {
  const size_t series = content_.entries[trace.entry].series;
  const bool scattered = spots.size() > scattered_max;
  std::set<std::pair<int, int>> taken;
  for (size_t i = 0; i < spots.size(); ++i) {
    const PlotPoint& point = trace.points[i];
    if (!frame_.x.holds(point.x) || !frame_.y.holds(point.y)) continue;
    const auto [x, y] = spots[i];
    if (scattered && !taken.emplace(static_cast<int>(x / 2), static_cast<int>(y / 2)).second) {
      ++hidden_;
      continue;
    }
    ink_.fill({x - sign_half_px, y - sign_half_px, x + sign_half_px, y + sign_half_px});
    paper_.sign(series, x, y,
                scattered ? "" : point_text(content_, trace, point, Alphabet::unicode));
  }
}

void CurvePen::bars() {
  const auto [room, count] = bar_room(content_, frame_.x, frame_.numbers.length);
  const double width = std::min(room, bar_px_max);
  const Box& area = frame_.area;
  const double floor =
      frame_.y.logarithmic ? area.bottom : std::clamp(frame_.y_px(0), area.top, area.bottom);
  double shift = -width * static_cast<double>(count) / 2;
  for (const Trace& trace : content_.traces) {
    if (!trace.bars) continue;
    paper_.open(look_of(content_.entries[trace.entry]));
    for (const PlotPoint& point : trace.points) {
      if (!frame_.x.holds(point.x)) {
        ++outside_;
        continue;
      }
      const double left = std::clamp(frame_.x_px(point.x) + shift, area.left, area.right);
      const double right = std::min(left + std::max(width - 1, 0.5), area.right);
      const double end = std::clamp(frame_.y_px(point.y), area.top, area.bottom);
      const Box bar{left, std::min(end, floor), right, std::max(end, floor)};
      paper_.rect(bar_look(trace.role), bar, point_text(content_, trace, point, Alphabet::unicode));
      paper_.path("p-error p-on-bar", error_path(point, (bar.left + bar.right) / 2));
      ink_.fill(bar);
    }
    paper_.close();
    shift += width;
  }
}

void CurvePen::tell(std::vector<std::string>& notes) const {
  if (errors_seen_) {
    notes.push_back("Upright lines show two standard errors each way.");
  } else if (errors_small_) {
    notes.push_back("Two standard errors are less than the size of a mark.");
  }
  if (band_seen_) notes.push_back("The shade shows two standard errors each way.");
  if (outside_ > 0) notes.push_back(counted(outside_, "value") + " outside of the axes.");
  if (hidden_ > 0) {
    notes.push_back(counted(hidden_, "point") + " not drawn: each would lie under another.");
  }
}

}  // namespace

Frame draw_curves(SvgWriter& svg, const PlotContent& content, double top, double bottom,
                  double width, std::vector<std::string>& notes) {
  const double room = room_for_end_labels(content, width);
  Frame frame = frame_of(content, top, bottom, width, room);
  std::vector<EndLabel> labels;
  if (room > 0) labels = end_labels(content, frame, width);
  if (labels.empty()) {
    top = draw_legend(svg, content, width, top);
    frame = frame_of(content, top, bottom, width, 0);
  }
  draw_axes(svg, content, frame, width);
  Ink ink(width, frame.bottom);
  draw_mark_lines(svg, content, frame, ink);
  CurvePen pen(svg, content, frame, ink, !labels.empty());
  pen.bars();
  // What is predicted lies below what was measured.
  for (const bool measured : {false, true}) {
    for (const Trace& trace : content.traces) {
      if (!trace.bars && (trace.role == Curve::Role::measured) == measured) pen.draw(trace);
    }
  }
  draw_mark_texts(svg, content, frame, ink, notes);
  draw_end_labels(svg, content, frame, labels);
  pen.tell(notes);
  return frame;
}

namespace {

constexpr double lane_px = 18;  // for one bar or sign
constexpr double bar_px = 13;
constexpr double row_gap_px = 8;
constexpr double column_gap_px = 10;
constexpr double names_share_max = 0.36;  // of the width; longer ones stand above their row
constexpr double values_share_max = 0.3;
constexpr double inset_px = 5;
constexpr double mark_gap_px = 4;
constexpr size_t hanging_rows_max = 4;

class RowsPen {
 public:
  RowsPen(SvgWriter& svg, const PlotContent& content, double width);
  double draw(double top);
  void tell(std::vector<std::string>& notes) const;

 private:
  void lay_out();
  double lay_out_names();  // returns the width of their column
  double height_of(size_t place) const;
  double x_px(double value) const {
    return numbers_.before + scale_.share(value) * numbers_.length;
  }
  double clamped_px(double value) const {
    return std::clamp(x_px(value), numbers_.before, numbers_.before + numbers_.length);
  }
  double hang_marks(double top);
  void axis(double top, double bottom);
  void row(size_t place, double top);
  void lane(const Lane& lane, double middle);
  void bar(const Trace& trace, const PlotPoint& point, double middle);
  void predictions(size_t place, double top);

  SvgWriter& paper_;
  const PlotContent& content_;
  double width_;
  std::vector<std::vector<Lane>> lanes_;
  std::vector<std::vector<std::string>> names_;  // in lines
  bool names_above_ = false;
  Scale scale_;
  NumberRoom numbers_;
  std::vector<std::string> notes_;
  size_t outside_ = 0;
  bool errors_seen_ = false;
};

RowsPen::RowsPen(SvgWriter& svg, const PlotContent& content, double width)
    : paper_(svg), content_(content), width_(width), lanes_(lanes_of(content, Alphabet::unicode)) {
  lay_out();
  // The axis may have chosen seconds, while the values beside the rows are in milliseconds.
  const std::string unit = readable_unit(content.y.unit, 0, Alphabet::unicode).name;
  if (!is_duration(content.y.unit) || scale_.unit == unit) return;
  for (std::vector<Lane>& place : lanes_) {
    for (Lane& lane : place) lane.text += " " + unit;
  }
  lay_out();
}

void RowsPen::lay_out() {
  names_.clear();
  double values = 0;
  for (std::vector<Lane>& place : lanes_) {
    for (Lane& lane : place) {
      lane.text = shortened(lane.text, width_ * values_share_max, text_lettering);
      values = std::max(values, width_of(lane.text, text_lettering));
    }
  }
  numbers_.before = lay_out_names() + inset_px;
  numbers_.after = values + column_gap_px + inset_px;
  numbers_.length = width_ - numbers_.before - numbers_.after;
  const ScaleWish wish{.from_zero = has_bars(content_), .whole = content_.y_whole};
  scale_ = fitting_scale(content_.y, content_.y_range, wish, numbers_);
}

// Beside the rows in up to two lines; where that is too narrow, above each row.
double RowsPen::lay_out_names() {
  double longest = 0;
  for (const std::string& name : content_.x.names) {
    longest = std::max(longest, width_of(name, text_lettering));
  }
  const double column = width_ * names_share_max;
  names_above_ = longest > 1.8 * column || (longest > column && width_ < narrow_px);
  const double room = names_above_ ? width_ : column;
  double widest = 0;
  for (const std::string& name : content_.x.names) {
    names_.push_back(wrapped(name, room, names_above_ ? 1 : 2, text_lettering));
    for (const std::string& line : names_.back()) {
      widest = std::max(widest, width_of(line, text_lettering));
    }
  }
  return names_above_ ? 0 : widest + column_gap_px - inset_px;
}

double RowsPen::height_of(size_t place) const {
  const double lanes = lane_px * static_cast<double>(std::max<size_t>(lanes_[place].size(), 1));
  const double lines = line_px * static_cast<double>(names_[place].size());
  return (names_above_ ? lines + lanes : std::max(lines, lanes)) + row_gap_px;
}

double RowsPen::draw(double top) {
  const std::string title = axis_title(content_.y, scale_);
  if (!title.empty()) {
    paper_.text("p-soft", 0, top + text_lettering.size_px,
                shortened(title, width_, text_lettering));
    top += line_px + 6;
  }
  const double first = hang_marks(top);
  double bottom = first;
  for (size_t i = 0; i < lanes_.size(); ++i) bottom += height_of(i);
  axis(first, bottom);
  double y = first;
  for (size_t i = 0; i < lanes_.size(); ++i) {
    row(i, y);
    y += height_of(i);
  }
  return bottom + line_px + 8;
}

void RowsPen::axis(double top, double bottom) {
  for (const Tick& tick : scale_.ticks) {
    paper_.line("p-grid", x_px(tick.at), top, x_px(tick.at), bottom);
    paper_.text("p-soft", numbers_.before + number_middle(scale_, tick, numbers_),
                bottom + text_lettering.size_px + 3, tick.text, SvgWriter::Anchor::middle);
  }
  for (const PlotMark& mark : content_.marks) {
    if (!mark.on_y || !scale_.holds(mark.at)) continue;
    paper_.line("p-mark", x_px(mark.at), top - 4, x_px(mark.at), bottom);
  }
}

// Marks of the values hang over the rows; returns where those begin.
double RowsPen::hang_marks(double top) {
  std::vector<Hanging> texts;
  std::vector<const PlotMark*> of;
  for (const PlotMark& mark : content_.marks) {
    if (mark.text.empty()) continue;
    if (mark.on_y && scale_.holds(mark.at)) {
      texts.push_back({x_px(mark.at), width_of(mark.text, text_lettering)});
      of.push_back(&mark);
    } else if (!mark.on_y) {
      notes_.push_back(mark_note(content_, mark, Alphabet::unicode));
    }
  }
  const auto hung = hang(texts, 0, width_, hanging_rows_max, mark_gap_px);
  size_t rows = 0;
  for (const auto& one : hung) rows = std::max(rows, one ? one->row + 1 : 0);
  const double bottom = top + line_px * static_cast<double>(rows) + (rows > 0 ? 6 : 0);
  for (size_t i = 0; i < hung.size(); ++i) {
    if (!hung[i]) {
      notes_.push_back(mark_note(content_, *of[i], Alphabet::unicode));
      continue;
    }
    const double baseline = bottom - 9 - line_px * static_cast<double>(hung[i]->row);
    paper_.text("p-word", hung[i]->left, baseline, of[i]->text);
    paper_.line("p-mark", texts[i].at, baseline - text_lettering.ascent(), texts[i].at, bottom - 4);
  }
  return bottom;
}

void RowsPen::row(size_t place, double top) {
  const double lines = line_px * static_cast<double>(names_[place].size());
  const double lanes = lane_px * static_cast<double>(std::max<size_t>(lanes_[place].size(), 1));
  double baseline = top + 12;
  if (names_above_) {
    top += lines;
  } else {
    const double height = std::max(lines, lanes);
    baseline = top + (height - lines) / 2 + 11.5;
    top += (height - lanes) / 2;
  }
  for (const std::string& line : names_[place]) {
    paper_.text("p-word", 0, baseline, line);
    baseline += line_px;
  }
  for (size_t i = 0; i < lanes_[place].size(); ++i) {
    lane(lanes_[place][i], top + lane_px * (static_cast<double>(i) + 0.5));
  }
  predictions(place, top);
}

void RowsPen::lane(const Lane& lane, double middle) {
  const Trace& trace = content_.traces[lane.trace];
  const Entry& entry = content_.entries[trace.entry];
  paper_.open(look_of(entry));
  for (const PlotPoint& point : lane.points) {
    if (trace.bars) bar(trace, point, middle);
    if (!scale_.holds(point.y)) ++outside_;
    const double error = 2 * point.standard_error;
    const double lowest =
        scale_.logarithmic ? std::max(point.y - error, scale_.low) : point.y - error;
    const double low = clamped_px(lowest), high = clamped_px(point.y + error);
    if (error > 0 && high - low > 3) {
      paper_.line(trace.bars ? "p-error p-on-bar" : "p-error", low, middle, high, middle);
      errors_seen_ = true;
    }
    if (trace.signs && scale_.holds(point.y)) {
      paper_.sign(entry.series, x_px(point.y), middle,
                  point_text(content_, trace, point, Alphabet::unicode));
    }
  }
  paper_.close();
  paper_.text("p-word", width_, middle + 4, lane.text, SvgWriter::Anchor::end);
}

void RowsPen::bar(const Trace& trace, const PlotPoint& point, double middle) {
  const double end = clamped_px(point.y);
  const double from = scale_.logarithmic ? numbers_.before : clamped_px(0);
  paper_.rect(bar_look(trace.role),
              {std::min(from, end), middle - bar_px / 2, std::max(from, end), middle + bar_px / 2},
              point_text(content_, trace, point, Alphabet::unicode));
}

// Across the lanes of the same name, or across all where there is none.
void RowsPen::predictions(size_t place, double top) {
  for (const Trace& trace : content_.traces) {
    if (trace.bars || trace.signs) continue;
    size_t first = 0, count = std::max<size_t>(lanes_[place].size(), 1);
    for (size_t i = 0; i < lanes_[place].size(); ++i) {
      if (content_.traces[lanes_[place][i].trace].entry == trace.entry) first = i, count = 1;
    }
    for (const PlotPoint& point : trace.points) {
      if (place_of(point) != place || !scale_.holds(point.y)) continue;
      const double x = x_px(point.y), from = top + lane_px * static_cast<double>(first);
      paper_.open(look_of(content_.entries[trace.entry]));
      paper_.line(line_look(trace.role), x, from, x, from + lane_px * static_cast<double>(count));
      paper_.close();
    }
  }
}

void RowsPen::tell(std::vector<std::string>& notes) const {
  notes.insert(notes.end(), notes_.begin(), notes_.end());
  if (outside_ > 0) notes.push_back(counted(outside_, "value") + " outside of the axis.");
  if (errors_seen_) notes.push_back("Thin lines show two standard errors each way.");
}

}  // namespace

double draw_rows(SvgWriter& svg, const PlotContent& content, double top, double width,
                 std::vector<std::string>& notes) {
  if (content.entries.size() > 1) top = draw_legend(svg, content, width, top);
  RowsPen pen(svg, content, width);
  const double bottom = pen.draw(top);
  pen.tell(notes);
  return bottom;
}

}  // namespace coterie::picture
