// The frame of a plot over an axis of numbers: its axes, title, legend and notes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/geometry.h"
#include "coterie/tools/picture/plot/scale.h"
#include "coterie/tools/picture/plot/svg_writer.h"

namespace coterie::picture {

struct Frame {
  Box area;  // between the axes
  Scale x, y;
  NumberRoom numbers;    // below the area
  double title_top = 0;  // of the height's title, above the area
  double bottom = 0;     // of all that stands below it
  // For each mark on x where its text hangs, above the area; none: it has no room or no text.
  std::vector<std::optional<Hung>> hung;

  double x_px(double value) const;
  double y_px(double value) const;
  Spot spot_of(const PlotPoint& point) const { return {x_px(point.x), y_px(point.y)}; }
};

// All that is drawn lies between `top` and `bottom`, or lower where the plot would become too flat.
// To the right of the area `right_room` is left.
Frame frame_of(const PlotContent& content, double top, double bottom, double width,
               double right_room);

void draw_axes(SvgWriter& svg, const PlotContent& content, const Frame& frame, double width);

// What stands around every plot: the finding above it, the legend, the notes below.

// The classes that colour what belongs to an entry.
std::string look_of(const Entry& entry);
// What a role looks like: solid what was measured, dashed the course's version.
std::string_view line_look(Curve::Role role);
std::string_view bar_look(Curve::Role role);

// Each draws from `top` on and returns where it ends.
double draw_title(SvgWriter& svg, const std::string& title, double width, double top);
double draw_legend(SvgWriter& svg, const PlotContent& content, double width, double top);
double draw_notes(SvgWriter& svg, const std::vector<std::string>& notes, double width, double top);

}  // namespace coterie::picture
