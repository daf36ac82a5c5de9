// See svg.h.
#include "coterie/tools/picture/plot/svg.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/frame.h"
#include "coterie/tools/picture/plot/marks.h"

namespace coterie::picture {

namespace {

constexpr double width_least = 240, height_least = 200;
constexpr double title_gap_px = 6;

// What the picture shows, for who does not see it.
std::string description(const PlotContent& content) {
  const auto span = [](const Axis& axis, const Range& range) {
    const std::string label = axis.label.empty() ? "values" : axis.label;
    if (!axis.names.empty()) return label + ": " + counted(axis.names.size(), "name") + " compared";
    if (range.empty()) return label + ": no data";
    const std::string unit = readable_unit(axis.unit, 0, Alphabet::unicode).name;
    return label + " from " + value_text(range.low, 0, axis.unit, Alphabet::unicode) + " to " +
           value_text(range.high, 0, axis.unit, Alphabet::unicode) +
           (unit.empty() ? "" : " " + unit);
  };
  std::string text =
      span(content.y, content.y_range) + ", over " + span(content.x, content.x_range) + ".";
  std::string names;
  for (const Entry& entry : content.entries) {
    if (!entry.name.empty()) names += (names.empty() ? " Shown: " : "; ") + entry.name;
  }
  return text + names;
}

std::string time_places(const Frame& frame) {
  return fmt::format(
      " data-x0=\"{}\" data-x1=\"{}\" data-left=\"{}\" data-right=\"{}\" data-top=\"{}\" "
      "data-bottom=\"{}\"",
      frame.x.low, frame.x.high, px(frame.x_px(frame.x.low)), px(frame.x_px(frame.x.high)),
      px(frame.area.top), px(frame.area.bottom));
}

}  // namespace

std::string plot_svg(const Plot& plot, const PlotSize& size) {
  COTERIE_ASSERT(size.width >= width_least && size.height >= height_least);
  const PlotContent content = plot_content(plot, Alphabet::unicode);
  std::vector<std::string> notes = content.notes;
  SvgWriter svg;
  const double top = draw_title(svg, content.title, size.width, 0) + title_gap_px;
  double bottom = size.height;
  std::string attributes;
  if (content.on_places) {
    bottom = draw_rows(svg, content, top, size.width, notes);
  } else {
    const Frame frame = draw_curves(svg, content, top, bottom, size.width, notes);
    bottom = frame.bottom;
    if (content.x.time) attributes = time_places(frame);
  }
  bottom = draw_notes(svg, notes, size.width, bottom);
  // The name is an attribute, because a title element would hang over the whole plot as a tip.
  return fmt::format(
      "<svg class=\"plot {}\" viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"{}\"{}>\n"
      "<desc>{}</desc>\n{}</svg>\n",
      size.width < narrow_px ? "narrow" : "wide", px(size.width), px(bottom),
      html_escaped(content.title), attributes, html_escaped(description(content)), svg.drawn());
}

std::string plot_figure(const Plot& plot) {
  return "<figure class=\"plots\">\n" + plot_svg(plot, wide_plot) + plot_svg(plot, narrow_plot) +
         "</figure>\n";
}

}  // namespace coterie::picture
