// See frame.h.
#include "coterie/tools/picture/plot/frame.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/scale.h"

namespace coterie::picture {

namespace {

constexpr double inset_px = 8;  // so that a sign at the end of the axis does not touch it
constexpr double tick_gap_px = 7;
constexpr double height_of_tick_px = 44;
constexpr double height_least_px = 150;
constexpr size_t hanging_rows_max = 4;
constexpr double mark_gap_px = 4;     // from a mark's line to its text
constexpr double narrow_names = 0.3;  // of the width: names beside the plot take no more

double fits(double middle, double text_width, double width) {
  return std::clamp(middle, text_width / 2, std::max(width - text_width / 2, text_width / 2));
}

Scale height_scale(const PlotContent& content, double room) {
  const auto ticks = static_cast<size_t>(std::clamp(room / height_of_tick_px, 5.0, 7.0));
  const ScaleWish wish{.ticks_most = ticks,
                       .to_ticks = true,
                       .from_zero = has_bars(content),
                       .whole = content.y_whole};
  Scale scale = make_scale(content.y, content.y_range, wish);
  if (!content.y.names.empty()) thin_names(scale, room, line_px);
  return scale;
}

void hang_marks(const PlotContent& content, Frame& frame, double width) {
  std::vector<Hanging> texts;
  std::vector<size_t> of;
  frame.hung.resize(content.marks.size());
  for (size_t i = 0; i < content.marks.size(); ++i) {
    const PlotMark& mark = content.marks[i];
    if (mark.on_y || mark.text.empty() || !frame.x.holds(mark.at)) continue;
    texts.push_back({frame.x_px(mark.at), width_of(mark.text, text_lettering)});
    of.push_back(i);
  }
  const auto hung = hang(texts, 0, width, hanging_rows_max, mark_gap_px);
  size_t rows = 0;
  for (size_t i = 0; i < hung.size(); ++i) {
    frame.hung[of[i]] = hung[i];
    if (hung[i]) rows = std::max(rows, hung[i]->row + 1);
  }
  frame.area.top += static_cast<double>(rows) * line_px;
}

}  // namespace

double Frame::x_px(double value) const {
  return area.left + inset_px + x.share(value) * (area.right - area.left - 2 * inset_px);
}

double Frame::y_px(double value) const {
  return area.bottom - y.share(value) * (area.bottom - area.top);
}

Frame frame_of(const PlotContent& content, double top, double bottom, double width,
               double right_room) {
  Frame frame;
  frame.title_top = top;
  const bool below = !content.x.label.empty() || !content.x.unit.empty();
  const double numbers_px = tick_gap_px + line_px * (below ? 2 : 1);
  frame.area.bottom = bottom - numbers_px;
  frame.y = height_scale(content, frame.area.bottom - top);
  double beside = 0;
  for (Tick& tick : frame.y.ticks) {
    if (!content.y.names.empty()) {
      tick.text = shortened(tick.text, width * narrow_names, text_lettering);
    }
    beside = std::max(beside, width_of(tick.text, text_lettering));
  }
  frame.area.left = beside + tick_gap_px;
  frame.area.right = width - std::max(right_room, inset_px);
  frame.numbers.before = frame.area.left + inset_px;
  frame.numbers.after = width - frame.area.right + inset_px;
  frame.numbers.length = width - frame.numbers.before - frame.numbers.after;
  const ScaleWish wish{.ticks_most = 9, .whole = content.x_whole, .places = content.x_places};
  frame.x = fitting_scale(content.x, content.x_range, wish, frame.numbers);
  const bool titled = !axis_title(content.y, frame.y).empty();
  frame.area.top = top + (titled ? line_px : 0);
  hang_marks(content, frame, width);
  frame.area.top += text_lettering.size_px / 2 + 5;
  frame.area.bottom = std::max(frame.area.bottom, frame.area.top + height_least_px);
  frame.bottom = frame.area.bottom + numbers_px;
  return frame;
}

void draw_axes(SvgWriter& svg, const PlotContent& content, const Frame& frame, double width) {
  const Box& area = frame.area;
  const std::string height = axis_title(content.y, frame.y);
  if (!height.empty()) {
    svg.text("p-soft", 0, frame.title_top + text_lettering.size_px,
             shortened(height, width, text_lettering));
  }
  for (const Tick& tick : frame.y.ticks) {
    const double y = frame.y_px(tick.at);
    svg.line("p-grid", area.left, y, area.right, y);
    svg.text("p-soft", area.left - tick_gap_px, y + 4, tick.text, SvgWriter::Anchor::end);
  }
  svg.line("p-base", area.left, area.bottom, area.right, area.bottom);
  const double below = area.bottom + tick_gap_px + text_lettering.size_px;
  for (const Tick& tick : frame.x.ticks) {
    const double x = frame.x_px(tick.at);
    svg.line("p-base", x, area.bottom, x, area.bottom + 5);
    const double middle = frame.numbers.before + number_middle(frame.x, tick, frame.numbers);
    svg.text("p-soft", middle, below, tick.text, SvgWriter::Anchor::middle);
  }
  for (const double at : frame.x.minor) {
    const double x = frame.x_px(at);
    svg.line("p-base", x, area.bottom, x, area.bottom + 3);
  }
  const std::string title = shortened(axis_title(content.x, frame.x), area.right, text_lettering);
  if (title.empty()) return;
  svg.text("p-soft", fits((area.left + area.right) / 2, width_of(title, text_lettering), width),
           below + line_px, title, SvgWriter::Anchor::middle);
}

namespace {

constexpr size_t title_lines_max = 2, narrow_title_lines_max = 4;
constexpr size_t entry_lines_max = 2;
constexpr size_t note_lines_max = 6;
constexpr double key_px = 18, key_gap_px = 5, entry_gap_px = 16;

// A last line of one short word looks forgotten: then all lines are shorter.
std::vector<std::string> title_lines(const std::string& title, double width, size_t lines_most,
                                     const Lettering& lettering) {
  const std::vector<std::string> lines = wrapped(title, width, lines_most, lettering);
  if (lines.size() < 2 || width_of(lines.back(), lettering) > width / 3) return lines;
  const std::vector<std::string> even = wrapped(title, width * 0.85, lines_most, lettering);
  return even.size() == lines.size() && even.back().size() > lines.back().size() ? even : lines;
}

}  // namespace

std::string look_of(const Entry& entry) {
  if (entry.colour == Entry::Colour::theory) return "p-theory";
  if (entry.colour == Entry::Colour::course) return "p-course";
  return fmt::format("p-s{}", entry.series % series_colours);
}

std::string_view line_look(Curve::Role role) {
  return role == Curve::Role::course ? "p-line p-dashed" : "p-line";
}

std::string_view bar_look(Curve::Role role) {
  if (role == Curve::Role::theory) return "p-bar p-hollow";
  if (role == Curve::Role::course) return "p-bar p-hollow p-dashed";
  return "p-bar";
}

double draw_title(SvgWriter& svg, const std::string& title, double width, double top) {
  const bool narrow = width < narrow_px;
  const Lettering lettering = narrow ? narrow_title_lettering : title_lettering;
  const size_t lines = narrow ? narrow_title_lines_max : title_lines_max;
  for (const std::string& line : title_lines(title, width, lines, lettering)) {
    svg.text(narrow ? "p-title p-small" : "p-title", 0, top + lettering.size_px, line);
    top += title_line_px;
  }
  return top;
}

// The line, sign or patch by which an entry is known, around a middle.
static void draw_key(SvgWriter& svg, const PlotContent& content, const Entry& entry, double x,
                     double y) {
  bool sign = false;
  for (const size_t i : entry.traces) {
    const Trace& trace = content.traces[i];
    sign = sign || trace.signs || trace.signs_along;
    if (trace.bars) {
      svg.rect(bar_look(trace.role), {x - 5, y - 5, x + 5, y + 5});
    } else if (trace.stroke != Trace::Stroke::none && trace.stroke != Trace::Stroke::thin) {
      svg.line(line_look(trace.role), x - key_px / 2, y, x + key_px / 2, y);
    }
  }
  if (!sign) return;
  // On a line that was not measured it is empty.
  const bool open = std::all_of(entry.traces.begin(), entry.traces.end(),
                                [&](size_t i) { return content.traces[i].signs_along; });
  if (open) svg.open("p-open");
  svg.sign(entry.series, x, y);
  if (open) svg.close();
}

double draw_legend(SvgWriter& svg, const PlotContent& content, double width, double top) {
  const double room = width - key_px - key_gap_px;
  double x = 0, bottom = top;
  for (const Entry& entry : content.entries) {
    if (entry.name.empty()) continue;
    const auto lines = wrapped(entry.name, room, entry_lines_max, text_lettering);
    double needed = 0;
    for (const std::string& line : lines) {
      needed = std::max(needed, key_px + key_gap_px + width_of(line, text_lettering));
    }
    if (x > 0 && x + needed > width) {
      x = 0;
      top = bottom;
    }
    svg.open(look_of(entry));
    draw_key(svg, content, entry, x + key_px / 2, top + line_px / 2);
    for (size_t i = 0; i < lines.size(); ++i) {
      const double baseline = top + line_px * (static_cast<double>(i) + 0.5) + 4;
      svg.text("p-name", x + key_px + key_gap_px, baseline, lines[i]);
    }
    svg.close();
    x += needed + entry_gap_px;
    bottom = std::max(bottom, top + line_px * static_cast<double>(lines.size()) + 2);
  }
  return bottom > top ? bottom + 2 : bottom;
}

double draw_notes(SvgWriter& svg, const std::vector<std::string>& notes, double width, double top) {
  std::string text;
  for (const std::string& note : notes) text += (text.empty() ? "" : " ") + note;
  if (text.empty()) return top;
  top += 4;
  for (const std::string& line : wrapped(text, width, note_lines_max, text_lettering)) {
    svg.text("p-soft", 0, top + text_lettering.size_px, line);
    top += line_px;
  }
  return top + 2;
}

}  // namespace coterie::picture
