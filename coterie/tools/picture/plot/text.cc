// See text.h.
#include "coterie/tools/picture/plot/text.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/frame.h"
#include "coterie/tools/picture/plot/geometry.h"
#include "coterie/tools/picture/plot/scale.h"
#include "coterie/tools/picture/plot/text_width.h"

namespace coterie::picture {

namespace {

// Lines drawn with characters. A line runs through the top, the middle or the bottom of a character
// (' - .), which makes it three times as fine as the lines of text.
class Canvas {
 public:
  Canvas(size_t columns, size_t lines) : cells_(lines, std::string(columns, ' ')) {}

  // Places are columns and lines from the upper left; what is outside is not drawn.
  void put(double column, double line, char sign);
  // Between two places. Dashed: with gaps.
  void stroke(double column1, double line1, double column2, double line2, bool dashed = false);
  void upright(double column, double line1, double line2, char sign);
  // False, and nothing is written, where something is drawn already.
  bool write(size_t column, size_t line, std::string_view text);

  const std::vector<std::string>& lines() const { return cells_; }

 private:
  char* cell(double column, double line);

  std::vector<std::string> cells_;
};

char* Canvas::cell(double column, double line) {
  const double x = std::floor(column + 0.5), y = std::floor(line + 0.5);
  if (cells_.empty() || x < 0 || y < 0 || x >= static_cast<double>(cells_[0].size()) ||
      y >= static_cast<double>(cells_.size())) {
    return nullptr;
  }
  return &cells_[static_cast<size_t>(y)][static_cast<size_t>(x)];
}

void Canvas::put(double column, double line, char sign) {
  if (char* at = cell(column, line)) *at = sign;
}

void Canvas::stroke(double column1, double line1, double column2, double line2, bool dashed) {
  if (column1 > column2) {
    std::swap(column1, column2);
    std::swap(line1, line2);
  }
  if (cells_.empty()) return;
  const double from = std::max(std::floor(column1 + 0.5), 0.0);
  const double to = std::min(std::floor(column2 + 0.5), static_cast<double>(cells_[0].size()) - 1);
  const double slope = column2 > column1 ? (line2 - line1) / (column2 - column1) : 0;
  double before = 0;
  for (double column = from; column <= to; ++column) {
    const double at = std::clamp(column, column1, column2);
    const double line =
        std::clamp(line1 + (at - column1) * slope, -2.0, static_cast<double>(cells_.size()) + 1);
    if (!dashed || static_cast<size_t>(column) % 4 < 2) {
      // What a steep line passes between two columns.
      if (column > from && std::fabs(line - before) > 1.5) {
        upright(column, before + (line > before ? 1 : -1), line, ':');
      }
      const double third = std::floor(line * 3 + 0.5) - 3 * std::floor(line + 0.5);
      put(column, line, third < 0 ? '\'' : third > 0 ? '.' : '-');
    }
    before = line;
  }
}

void Canvas::upright(double column, double line1, double line2, char sign) {
  const double last = static_cast<double>(cells_.size());
  const double from = std::clamp(std::floor(std::min(line1, line2) + 0.5), 0.0, last);
  const double to = std::clamp(std::floor(std::max(line1, line2) + 0.5), -1.0, last);
  for (double line = from; line <= to; ++line) put(column, line, sign);
}

bool Canvas::write(size_t column, size_t line, std::string_view text) {
  if (line >= cells_.size() || column + text.size() > cells_[line].size()) return false;
  // One free column on each side keeps words and lines apart.
  const size_t from = column == 0 ? 0 : column - 1;
  const size_t to = std::min(column + text.size() + 1, cells_[line].size());
  if (cells_[line].find_first_not_of(' ', from) < to) return false;
  cells_[line].replace(column, text.size(), text);
  return true;
}

constexpr size_t lines_usual = 10;        // between the axes
constexpr double names_share_max = 0.25;  // of the width, for names beside the plot
constexpr size_t hanging_lines_max = 3;
constexpr double number_gap = 2;
constexpr double sign_every = 17;  // columns, on a line that needs them

std::string indented(size_t columns, const std::string& text) {
  return std::string(columns, ' ') + text;
}

// By which character an entry is known: that of its points or bars, or `-` for a line.
char terminal_sign(const PlotContent& content, const Entry& entry) {
  constexpr std::string_view points = "ox*+@%&$ABCD", bars = "#=o%x+@&$ABC";
  bool bar = false, sign = false;
  for (const size_t i : entry.traces) {
    bar = bar || content.traces[i].bars;
    sign = sign || content.traces[i].signs || content.traces[i].signs_along;
  }
  if (!bar && !sign) return '-';
  return (bar ? bars : points)[entry.series % points.size()];
}

// Across the bars: what theory or the course says there.
char prediction_sign(const Entry& entry) {
  if (entry.colour == Entry::Colour::theory) return '|';
  if (entry.colour == Entry::Colour::course) return ':';
  return '!';
}

class TextPlot {
 public:
  TextPlot(const PlotContent& content, size_t width, std::vector<std::string>& notes);
  std::vector<std::string> draw();

 private:
  // One column is free on each side.
  double column(double x) const { return 1 + x_.share(x) * static_cast<double>(columns_ - 3); }
  double line(double y) const { return (1 - y_.share(y)) * static_cast<double>(lines_ - 1); }
  std::vector<std::string> marks();
  void trace(const Trace& trace);
  void stroke(const Trace& trace);
  void bars();
  void errors(const Trace& trace);
  std::vector<std::string> below() const;

  const PlotContent& content_;
  Scale x_, y_;
  NumberRoom numbers_;
  size_t left_ = 0, columns_ = 0, lines_ = 0;
  Canvas canvas_{0, 0};
  std::vector<std::string>& notes_;
};

TextPlot::TextPlot(const PlotContent& content, size_t width, std::vector<std::string>& notes)
    : content_(content), notes_(notes) {
  const ScaleWish height{.ticks_most = 6,
                         .to_ticks = true,
                         .from_zero = has_bars(content),
                         .whole = content.y_whole,
                         .alphabet = Alphabet::ascii};
  y_ = make_scale(content.y, content.y_range, height);
  for (Tick& tick : y_.ticks) {
    if (!content.y.names.empty()) {
      const double room = static_cast<double>(width) * names_share_max;
      tick.text = shortened(tick.text, room, terminal_lettering);
    }
    left_ = std::max(left_, tick.text.size());
  }
  left_ += 2;
  columns_ = width - left_;
  // Numbers at equal distances need a whole number of lines between them.
  const size_t gaps = std::max<size_t>(y_.ticks.size(), 2) - 1;
  lines_ = std::max<size_t>(lines_usual / gaps, 1) * gaps + 1;
  const ScaleWish wish{.ticks_most = 9,
                       .whole = content.x_whole,
                       .places = content.x_places,
                       .alphabet = Alphabet::ascii};
  numbers_ = {static_cast<double>(columns_ - 3), static_cast<double>(left_ + 1), 2, number_gap,
              terminal_lettering};
  x_ = fitting_scale(content.x, content.x_range, wish, numbers_);
  canvas_ = Canvas(columns_, lines_);
}

// The lines across the plot; returned is what hangs above it.
std::vector<std::string> TextPlot::marks() {
  std::vector<Hanging> texts;
  std::vector<const PlotMark*> of;
  for (const PlotMark& mark : content_.marks) {
    if (!(mark.on_y ? y_ : x_).holds(mark.at)) continue;
    if (mark.on_y) {
      for (size_t i = 0; i < columns_; i += 2) {
        canvas_.put(static_cast<double>(i), line(mark.at), '.');
      }
      continue;
    }
    canvas_.upright(column(mark.at), 0, static_cast<double>(lines_), ':');
    texts.push_back(
        {std::floor(column(mark.at) + 0.5) + 0.5, static_cast<double>(mark.text.size())});
    of.push_back(&mark);
  }
  const auto hung = hang(texts, -static_cast<double>(left_), static_cast<double>(columns_),
                         hanging_lines_max, 1.5);
  size_t rows = 0;
  for (const auto& one : hung) rows = std::max(rows, one ? one->row + 1 : 0);
  std::vector<std::string> above(rows, std::string(left_ + columns_, ' '));
  for (size_t i = 0; i < hung.size(); ++i) {
    if (!hung[i]) {
      notes_.push_back(mark_note(content_, *of[i], Alphabet::ascii));
      continue;
    }
    for (size_t row = 0; row <= hung[i]->row; ++row) {
      above[rows - 1 - row][left_ + static_cast<size_t>(texts[i].at)] = ':';
    }
    const auto start = static_cast<size_t>(hung[i]->left + static_cast<double>(left_));
    above[rows - 1 - hung[i]->row].replace(start, of[i]->text.size(), of[i]->text);
  }
  return above;
}

void TextPlot::stroke(const Trace& trace) {
  const bool steps = trace.stroke == Trace::Stroke::steps;
  std::vector<Spot> spots;
  spots.reserve(trace.points.size() + 1);
  for (const PlotPoint& point : trace.points) spots.push_back({column(point.x), line(point.y)});
  if (steps && content_.x.high && !spots.empty()) {
    spots.push_back({column(x_.high), spots.back().y});
  }
  if (steps) spots = as_steps(spots);
  for (size_t i = 1; i < spots.size(); ++i) {
    const Spot &a = spots[i - 1], &b = spots[i];
    if (steps && a.x == b.x) {
      if (a.y != b.y) canvas_.upright(a.x, a.y, b.y, '|');
    } else {
      canvas_.stroke(a.x, a.y, b.x, b.y, trace.role == Curve::Role::course);
    }
  }
  if (!trace.signs_along) return;
  const Entry& entry = content_.entries[trace.entry];
  const Box all{0, 0, static_cast<double>(columns_ - 1), static_cast<double>(lines_ - 1)};
  const double first = 3 + 4 * static_cast<double>(entry.series % 4);
  for (const Spot& place : places_along(spots, all, first, sign_every)) {
    canvas_.put(place.x, place.y, terminal_sign(content_, entry));
  }
}

void TextPlot::errors(const Trace& trace) {
  for (const PlotPoint& point : trace.points) {
    const double error = 2 * point.standard_error;
    if (error == 0 || !x_.holds(point.x)) continue;
    const double lowest = y_.logarithmic ? std::max(point.y - error, y_.low) : point.y - error;
    const double high = line(point.y + error), low = line(lowest);
    if (low - high > 1) canvas_.upright(column(point.x), high, low, '|');
  }
}

void TextPlot::bars() {
  const auto [width, count] = bar_room(content_, x_, static_cast<double>(columns_ - 3));
  const double floor = y_.logarithmic ? static_cast<double>(lines_ - 1) : line(0);
  double shift = -width * static_cast<double>(count) / 2;
  for (const Trace& trace : content_.traces) {
    if (!trace.bars) continue;
    const char sign = terminal_sign(content_, content_.entries[trace.entry]);
    for (const PlotPoint& point : trace.points) {
      if (!x_.holds(point.x)) continue;
      const double left = column(point.x) + shift;
      canvas_.upright(left + width / 2, line(point.y), floor, sign);
      for (double at = left + 1; at + 1 < left + width; ++at) {
        canvas_.upright(at, line(point.y), floor, sign);
      }
    }
    shift += width;
  }
}

void TextPlot::trace(const Trace& trace) {
  if (trace.stroke == Trace::Stroke::full || trace.stroke == Trace::Stroke::steps) stroke(trace);
  if (!trace.signs) return;
  if (trace.points.size() <= columns_) errors(trace);
  for (const PlotPoint& point : trace.points) {
    if (!x_.holds(point.x) || !y_.holds(point.y)) continue;
    canvas_.put(column(point.x), line(point.y),
                terminal_sign(content_, content_.entries[trace.entry]));
  }
}

// The axis, its numbers and its title.
std::vector<std::string> TextPlot::below() const {
  std::string axis(columns_, '-'), numbers(left_ + columns_, ' ');
  for (const Tick& tick : x_.ticks) {
    const auto at = static_cast<size_t>(std::floor(column(tick.at) + 0.5));
    axis[at] = '+';
    const double middle = numbers_.before + number_middle(x_, tick, numbers_);
    const auto half = static_cast<double>(tick.text.size()) / 2;
    const size_t start = std::min(static_cast<size_t>(std::max(middle - half + 0.5, 0.0)),
                                  numbers.size() - tick.text.size());
    numbers.replace(start, tick.text.size(), tick.text);
  }
  std::vector<std::string> lines{std::string(left_ - 1, ' ') + "+" + axis, numbers};
  const std::string title =
      shortened(axis_title(content_.x, x_), static_cast<double>(columns_), terminal_lettering);
  if (!title.empty()) lines.push_back(indented(left_ + (columns_ - title.size()) / 2, title));
  return lines;
}

std::vector<std::string> TextPlot::draw() {
  std::vector<std::string> lines = marks();
  const std::string title = axis_title(content_.y, y_);
  if (!title.empty()) {
    lines.insert(lines.begin(),
                 shortened(title, static_cast<double>(left_ + columns_), terminal_lettering));
  }
  bars();
  // A cloud of points lies below the lines, single ones above them.
  const auto layer = [&](const Trace& one) {
    return one.role != Curve::Role::measured ? 1 : one.points.size() > columns_ ? 0 : 2;
  };
  for (const int now : {0, 1, 2}) {
    for (const Trace& one : content_.traces) {
      if (layer(one) == now) trace(one);
    }
  }
  for (const PlotMark& mark : content_.marks) {
    if (!mark.on_y || mark.text.empty() || !y_.holds(mark.at)) continue;
    const auto at = static_cast<size_t>(std::floor(line(mark.at) + 0.5));
    const size_t start = columns_ - std::min(columns_, mark.text.size() + 1);
    if ((at == 0 || !canvas_.write(start, at - 1, mark.text)) &&
        !canvas_.write(start, at + 1, mark.text)) {
      notes_.push_back(mark_note(content_, mark, Alphabet::ascii));
    }
  }
  std::vector<std::string> numbers(lines_);
  for (const Tick& tick : y_.ticks) {
    numbers[static_cast<size_t>(std::floor(line(tick.at) + 0.5))] = tick.text;
  }
  for (size_t i = 0; i < lines_; ++i) {
    lines.push_back(indented(left_ - 2 - numbers[i].size(), numbers[i]) +
                    (numbers[i].empty() ? " |" : " +") + canvas_.lines()[i]);
  }
  for (std::string& line : below()) lines.push_back(std::move(line));
  return lines;
}

// Shares of the width. What is left is for the bars, a third at least.
constexpr double row_names_share_max = 0.35, row_numbers_share_max = 0.3;
constexpr size_t name_lines_max = 3;

size_t share_of(size_t width, double share) {
  return static_cast<size_t>(static_cast<double>(width) * share);
}

class RowText {
 public:
  RowText(const PlotContent& content, size_t width);
  std::vector<std::string> draw() const;

 private:
  size_t column(double value) const {
    const double last = static_cast<double>(columns_ - 1);
    return static_cast<size_t>(std::clamp(scale_.share(value) * last + 0.5, 0.0, last));
  }
  std::string number(const Lane& lane) const;
  std::string bars(size_t place, const Lane* lane) const;

  const PlotContent& content_;
  std::vector<std::vector<Lane>> lanes_;
  size_t names_ = 0, columns_ = 0, numbers_ = 0, values_ = 0;
  Scale scale_;
};

RowText::RowText(const PlotContent& content, size_t width)
    : content_(content), lanes_(lanes_of(content, Alphabet::ascii)) {
  for (const std::string& name : content.x.names) names_ = std::max(names_, name.size());
  names_ = std::min(names_, share_of(width, row_names_share_max));
  for (const std::vector<Lane>& place : lanes_) {
    for (const Lane& lane : place) values_ = std::max(values_, lane.text.size());
  }
  for (const std::vector<Lane>& place : lanes_) {
    for (const Lane& lane : place) numbers_ = std::max(numbers_, number(lane).size());
  }
  numbers_ = std::min(numbers_, share_of(width, row_numbers_share_max));
  columns_ = width - names_ - numbers_ - 3;
  const ScaleWish wish{.from_zero = has_bars(content), .alphabet = Alphabet::ascii};
  scale_ = make_scale(content.y, content.y_range, wish);
}

// The values end below each other, their errors begin there.
std::string RowText::number(const Lane& lane) const {
  std::string text = std::string(values_ - lane.text.size(), ' ') + lane.text;
  const double error = 2 * lane.points[0].standard_error;
  if (lane.points.size() > 1 || error == 0) return text;
  return text + " +- " + value_text(error, error, content_.y.unit, Alphabet::ascii);
}

std::string RowText::bars(size_t place, const Lane* lane) const {
  std::string cells(columns_, ' ');
  for (const PlotMark& mark : content_.marks) {
    if (mark.on_y && scale_.holds(mark.at)) cells[column(mark.at)] = '.';
  }
  if (lane != nullptr) {
    const Trace& trace = content_.traces[lane->trace];
    const char sign = terminal_sign(content_, content_.entries[trace.entry]);
    for (const PlotPoint& point : lane->points) {
      const size_t end = column(point.y);
      const size_t start = !trace.bars ? end : scale_.logarithmic ? 0 : column(0);
      for (size_t i = std::min(start, end); i <= std::max(start, end); ++i) cells[i] = sign;
    }
  }
  for (const Trace& trace : content_.traces) {
    if (trace.bars || trace.signs) continue;
    for (const PlotPoint& point : trace.points) {
      if (place_of(point) != place || !scale_.holds(point.y)) continue;
      cells[column(point.y)] = prediction_sign(content_.entries[trace.entry]);
    }
  }
  return cells;
}

std::vector<std::string> RowText::draw() const {
  std::vector<std::string> lines;
  // The numbers beside the bars are in the axis's own unit.
  Scale own;
  own.unit = readable_unit(content_.y.unit, 0, Alphabet::ascii).name;
  const std::string title = axis_title(content_.y, own);
  const size_t width = names_ + 1 + columns_ + 2 + numbers_;
  if (!title.empty()) {
    lines.push_back(shortened(title, static_cast<double>(width), terminal_lettering));
  }
  for (size_t place = 0; place < lanes_.size(); ++place) {
    const std::vector<std::string> name = wrapped(
        content_.x.names[place], static_cast<double>(names_), name_lines_max, terminal_lettering);
    for (size_t i = 0; i < std::max({name.size(), lanes_[place].size(), size_t{1}}); ++i) {
      const Lane* lane = i < lanes_[place].size() ? &lanes_[place][i] : nullptr;
      std::string line = i < name.size() ? name[i] : "";
      line.resize(names_ + 1, ' ');
      if (lane != nullptr || i == 0) line += bars(place, lane);
      if (lane != nullptr) {
        line += "  " + shortened(number(*lane), static_cast<double>(numbers_), terminal_lettering);
      }
      lines.push_back(std::move(line));
    }
  }
  return lines;
}

std::vector<std::string> text_rows(const PlotContent& content, size_t width,
                                   std::vector<std::string>& notes) {
  for (const PlotMark& mark : content.marks) {
    if (!mark.text.empty()) notes.push_back(mark_note(content, mark, Alphabet::ascii));
  }
  return RowText(content, width).draw();
}

constexpr size_t columns_most = 100;  // a wider plot is no clearer
constexpr size_t title_lines_max = 3, note_lines_max = 4;
constexpr size_t entry_gap = 3;

void add(std::vector<std::string>& lines, const std::string& text, size_t width,
         size_t lines_most) {
  for (std::string& line :
       wrapped(text, static_cast<double>(width), lines_most, terminal_lettering)) {
    lines.push_back(std::move(line));
  }
}

std::string key_of(const PlotContent& content, const Entry& entry) {
  const std::string sign(1, terminal_sign(content, entry));
  if (content.on_places) return sign == "-" ? std::string(1, prediction_sign(entry)) : sign;
  for (const size_t i : entry.traces) {
    const Trace& trace = content.traces[i];
    if (trace.stroke != Trace::Stroke::full && trace.stroke != Trace::Stroke::steps) continue;
    return trace.role == Curve::Role::course ? sign + " " + sign : "-" + sign + "-";
  }
  return sign;
}

// As many entries in a line as fit.
void add_legend(std::vector<std::string>& lines, const PlotContent& content, size_t width) {
  std::string line;
  for (const Entry& entry : content.entries) {
    if (entry.name.empty()) continue;
    const std::string text = shortened(key_of(content, entry) + " " + entry.name,
                                       static_cast<double>(width), terminal_lettering);
    if (!line.empty() && line.size() + entry_gap + text.size() > width)
      lines.push_back(std::exchange(line, {}));
    line += (line.empty() ? "" : std::string(entry_gap, ' ')) + text;
  }
  if (!line.empty()) lines.push_back(line);
}

}  // namespace

std::string plot_text(const Plot& plot, size_t width) {
  COTERIE_ASSERT(width >= plot_columns_least);
  width = std::min(width, columns_most);
  const PlotContent content = plot_content(plot, Alphabet::ascii);
  std::vector<std::string> lines, notes = content.notes;
  add(lines, content.title, width, title_lines_max);
  const std::vector<std::string> body =
      content.on_places ? text_rows(content, width, notes) : TextPlot(content, width, notes).draw();
  lines.insert(lines.end(), body.begin(), body.end());
  add_legend(lines, content, width);
  std::string told;
  for (const std::string& note : notes) told += (told.empty() ? "" : " ") + note;
  add(lines, told, width, note_lines_max);
  std::string text;
  for (const std::string& line : lines) {
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

}  // namespace coterie::picture
