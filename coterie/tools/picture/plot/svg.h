// Draws a Plot as SVG, for a page: the finding as its title, little ink, names at the ends of the
// curves. The result is a fragment of SVG to be put into HTML; its colours come from plot_style(),
// which the page has once, so that they follow the reader's light or dark.
//
// The text does not shrink with the screen: a plot is laid out for each width that it will have.
// plot_figure() has both in one figure, of which the reader sees the one that fits.
//
// Guaranteed: the same Plot gives the same bytes everywhere; no text of it becomes markup; no text
// covers another or leaves the picture; what is left out is counted below the plot.
#pragma once

#include <string>
#include <string_view>

#include "coterie/tools/picture/plot/plot.h"

namespace coterie::picture {

struct PlotSize {
  double width = 760;  // REQUIRES: >= 240
  // Of a plot with few words above it: notes stand below, and rows of names take what they need.
  double height = 420;  // REQUIRES: >= 200
};
inline constexpr PlotSize wide_plot{760, 420};
inline constexpr PlotSize narrow_plot{340, 300};

// Over an axis of time the element says where it is, for a cursor that is shared with another
// picture: data-x0 and data-x1 are seconds, data-left and data-right their places in the viewBox,
// data-top and data-bottom the ends of the upright.
std::string plot_svg(const Plot& plot, const PlotSize& size = wide_plot);

std::string plot_figure(const Plot& plot);

// The rules for all plots of a page, for a style element. They follow the reader's choice of light
// or dark, and an attribute data-theme="light" or "dark" at the root that overrides it.
std::string_view plot_style();

}  // namespace coterie::picture
