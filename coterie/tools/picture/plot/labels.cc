// See labels.h.
#include "coterie/tools/picture/plot/labels.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/frame.h"

namespace coterie::picture {

namespace {

constexpr double label_share_max = 0.26;  // of the width
constexpr size_t label_lines_max = 2;
constexpr size_t end_labels_max = 8;
constexpr double end_gap_px = 10;     // from the end of the curve to its name
constexpr double leader_from_px = 7;  // a name that moved farther is led to by a line
constexpr double moved_max_px = 34;
constexpr double ends_apart_px = 2;
constexpr double beside_line_px = 6;    // from a mark's text to the ends of its line
constexpr double end_near_edge = 0.03;  // of the width

std::vector<std::string> label_lines(const std::string& name, double width) {
  return wrapped(name, width * label_share_max, label_lines_max, text_lettering);
}

// The last point of the entry's curves, by x.
Spot end_of(const PlotContent& content, const Entry& entry, const Frame& frame) {
  Spot end{-1, 0};
  for (const size_t i : entry.traces) {
    const Trace& trace = content.traces[i];
    for (const PlotPoint& point : trace.points) {
      const Spot spot = frame.spot_of(point);
      if (spot.x >= end.x) end = spot;
    }
    if (trace.stroke == Trace::Stroke::steps && content.x.high) end.x = frame.x_px(frame.x.high);
  }
  return end;
}

// Then only colour would tell which name is whose. REQUIRES: the labels are sorted from the top
bool series_end_together(const PlotContent& content, const std::vector<EndLabel>& labels) {
  std::optional<double> above;
  for (const EndLabel& label : labels) {
    if (content.entries[label.entry].colour != Entry::Colour::series) continue;
    if (above && label.end.y - *above < ends_apart_px) return true;
    above = label.end.y;
  }
  return false;
}

// Above or below the line, from its right end to its left one, where least is drawn and no text
// stands; none: there are texts everywhere.
std::optional<Box> place_on_line(const Box& area, double y, double width, const Ink& ink,
                                 const std::vector<Box>& taken) {
  constexpr int steps = 8;
  std::optional<Box> best;
  size_t least = 0;
  for (const double baseline : {y - 5, y + 13}) {
    for (int step = 0; step <= steps; ++step) {
      const double room = area.right - area.left - 2 * beside_line_px - width;
      const double left = area.right - beside_line_px - width - room * step / steps;
      const Box box{left, baseline - text_lettering.ascent(), left + width,
                    baseline + text_lettering.descent()};
      const bool free = std::none_of(taken.begin(), taken.end(), [&](const Box& other) {
        return box.left < other.right && other.left < box.right && box.top < other.bottom &&
               other.top < box.bottom;
      });
      if (!free || box.top < area.top - 4 || box.bottom > area.bottom) continue;
      const size_t under = ink.under(box);
      if (!best || under < least) best = box, least = under;
    }
  }
  return best;
}

}  // namespace

double room_for_end_labels(const PlotContent& content, double width) {
  double widest = 0;
  if (content.entries.size() > end_labels_max) return 0;
  for (const Entry& entry : content.entries) {
    if (entry.name.empty()) continue;
    for (const size_t i : entry.traces) {
      if (content.traces[i].bars) return 0;
    }
    size_t shown = 0;
    for (const std::string& line : label_lines(entry.name, width)) {
      widest = std::max(widest, width_of(line, text_lettering));
      shown += line.size() + 1;
    }
    // Cut or broken within a word, it is better off in a legend.
    if (shown != entry.name.size() + 1) return 0;
  }
  return widest == 0 ? 0 : widest + end_gap_px;
}

std::vector<EndLabel> end_labels(const PlotContent& content, const Frame& frame, double width) {
  std::vector<EndLabel> labels;
  for (size_t i = 0; i < content.entries.size(); ++i) {
    const Entry& entry = content.entries[i];
    if (entry.name.empty()) continue;
    const Spot end = end_of(content, entry, frame);
    if (end.x < frame.x_px(frame.x.high) - width * end_near_edge || end.y < frame.area.top - 1 ||
        end.y > frame.area.bottom + 1) {
      return {};
    }
    labels.push_back({i, label_lines(entry.name, width), end, 0});
  }
  std::ranges::stable_sort(labels, {}, [](const EndLabel& label) { return label.end.y; });
  if (series_end_together(content, labels)) return {};
  std::vector<Label> wanted;
  wanted.reserve(labels.size());
  for (const EndLabel& label : labels) {
    wanted.push_back({label.end.y, static_cast<double>(label.lines.size()) * line_px});
  }
  const std::vector<double> middles =
      spread(wanted, frame.area.top - line_px / 2, frame.area.bottom + line_px / 2);
  if (middles.empty()) return {};
  for (size_t i = 0; i < labels.size(); ++i) {
    if (std::fabs(middles[i] - labels[i].end.y) > moved_max_px) return {};
    labels[i].middle = middles[i];
  }
  return labels;
}

void draw_end_labels(SvgWriter& svg, const PlotContent& content, const Frame& frame,
                     const std::vector<EndLabel>& labels) {
  const double x = frame.area.right + end_gap_px - 4;
  for (const EndLabel& label : labels) {
    svg.open(look_of(content.entries[label.entry]));
    if (std::fabs(label.middle - label.end.y) > leader_from_px) {
      svg.line("p-leader", label.end.x + 5, label.end.y, x - 2, label.middle);
    }
    double baseline = label.middle - static_cast<double>(label.lines.size()) * line_px / 2 + 11.5;
    for (const std::string& line : label.lines) {
      svg.text("p-name", x, baseline, line);
      baseline += line_px;
    }
    svg.close();
  }
}

void draw_mark_lines(SvgWriter& svg, const PlotContent& content, const Frame& frame, Ink& ink) {
  const Box& area = frame.area;
  for (size_t i = 0; i < content.marks.size(); ++i) {
    const PlotMark& mark = content.marks[i];
    if (!(mark.on_y ? frame.y : frame.x).holds(mark.at)) continue;
    if (mark.on_y) {
      const double y = frame.y_px(mark.at);
      svg.line("p-mark", area.left, y, area.right, y);
      ink.line(area.left, y, area.right, y);
      continue;
    }
    const double x = frame.x_px(mark.at);
    double top = area.top;
    if (frame.hung[i]) top -= 11 + line_px * (static_cast<double>(frame.hung[i]->row) + 0.7);
    svg.line("p-mark", x, top, x, area.bottom);
    ink.line(x, area.top, x, area.bottom);
  }
}

void draw_mark_texts(SvgWriter& svg, const PlotContent& content, const Frame& frame, const Ink& ink,
                     std::vector<std::string>& notes) {
  const Box& area = frame.area;
  std::vector<Box> taken;
  for (size_t i = 0; i < content.marks.size(); ++i) {
    const PlotMark& mark = content.marks[i];
    const Scale& scale = mark.on_y ? frame.y : frame.x;
    if (mark.text.empty() || !scale.holds(mark.at)) continue;
    if (frame.hung[i]) {
      const double row = static_cast<double>(frame.hung[i]->row);
      svg.text("p-word", frame.hung[i]->left, area.top - 14 - line_px * row, mark.text);
      continue;
    }
    if (mark.on_y) {
      const std::string text =
          shortened(mark.text, area.right - area.left - 2 * beside_line_px, text_lettering);
      const double width = width_of(text, text_lettering);
      if (const auto box = place_on_line(area, frame.y_px(mark.at), width, ink, taken)) {
        svg.text("p-word p-halo", box->left, box->top + text_lettering.ascent(), text);
        taken.push_back(*box);
        continue;
      }
    }
    notes.push_back(mark_note(content, mark, Alphabet::unicode));
  }
}

}  // namespace coterie::picture
