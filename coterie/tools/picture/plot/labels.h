// Labels within a plot: names at the ends of the curves, and texts on the lines of marks. Names
// that have no room stand in a legend instead.
#pragma once

#include <string>
#include <vector>

#include "coterie/tools/picture/plot/frame.h"

namespace coterie::picture {

struct EndLabel {
  size_t entry = 0;
  std::vector<std::string> lines;
  Spot end;           // of its curve
  double middle = 0;  // where it stands
};

// How much room the names need to the right of the plot; 0: they are too long, too many, or there
// are none.
double room_for_end_labels(const PlotContent& content, double width);

// Each beside the end of its curve; empty: an end is too far from the edge, or from where its name
// would have room.
std::vector<EndLabel> end_labels(const PlotContent& content, const Frame& frame, double width);
void draw_end_labels(SvgWriter& svg, const PlotContent& content, const Frame& frame,
                     const std::vector<EndLabel>& labels);

// The lines across the plot, to be drawn below the curves, and their texts, above them: on x they
// hang over the plot, on y they look for a place where little is drawn. What finds none becomes a
// note.
void draw_mark_lines(SvgWriter& svg, const PlotContent& content, const Frame& frame, Ink& ink);
void draw_mark_texts(SvgWriter& svg, const PlotContent& content, const Frame& frame, const Ink& ink,
                     std::vector<std::string>& notes);

}  // namespace coterie::picture
