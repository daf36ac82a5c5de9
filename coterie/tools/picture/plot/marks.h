// Draws the values of a plot: curves over an axis of numbers, or a row for each name.
#pragma once

#include <string>
#include <vector>

#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/frame.h"
#include "coterie/tools/picture/plot/svg_writer.h"

namespace coterie::picture {

// Draws from `top` to `bottom`, or lower if there is much above the plot. What the reader has to
// know besides is added to `notes`. The frame is returned for those who draw on it.
Frame draw_curves(SvgWriter& svg, const PlotContent& content, double top, double bottom,
                  double width, std::vector<std::string>& notes);

// Values at names: a row for each name, so that long ones can be read, with bars or signs along it.
// What theory and the course say stands as a line across the row.

// Draws from `top` on, as high as the rows need, and returns where it ends.
// REQUIRES: content.on_places.
double draw_rows(SvgWriter& svg, const PlotContent& content, double top, double width,
                 std::vector<std::string>& notes);

}  // namespace coterie::picture
