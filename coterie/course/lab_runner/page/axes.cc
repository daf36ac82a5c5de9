// See axes.h.
#include "coterie/course/lab_runner/page/axes.h"

#include <algorithm>

#include "coterie/tools/picture/plot/content.h"

namespace coterie::lab {

namespace {

using picture::Axis;
using picture::Plot;
using picture::PlotContent;
using picture::Range;

// What the values of the run that is shown first must take of a common axis.
constexpr double height_least = 0.2, width_least = 0.5;

// Ends that are round for a narrow plot are so for a wide one too.
constexpr size_t ticks_narrow = 5;

// An axis of one run, with the values that are to be seen on it.
struct Seen {
  size_t run;
  Axis* axis;
  Range range;
};

enum class Along { width, height };

void align(const std::vector<Seen>& seen, Along along, size_t standard, bool from_zero) {
  Range all;
  for (const Seen& one : seen) {
    if (one.range.empty()) continue;
    all.take(one.range.low);
    all.take(one.range.high);
  }
  const bool alike = std::all_of(seen.begin(), seen.end(), [&](const Seen& one) {
    return one.range.low == all.low && one.range.high == all.high;
  });
  if (all.empty() || alike) return;
  picture::ScaleWish wish;
  wish.ticks_most = ticks_narrow;
  wish.to_ticks = along == Along::height;
  wish.from_zero = from_zero;
  const picture::Scale scale = picture::make_scale(*seen.front().axis, all, wish);
  const double least = along == Along::height ? height_least : width_least;
  for (const Seen& one : seen) {
    if (one.run != standard || one.range.empty()) continue;
    if (scale.share(one.range.high) - scale.share(one.range.low) < least) return;
  }
  for (const Seen& one : seen) {
    if (!one.axis->low) one.axis->low = scale.low;
    if (!one.axis->high) one.axis->high = scale.high;
  }
}

bool stands_on_zero(const PlotContent& content) {
  return std::any_of(content.traces.begin(), content.traces.end(),
                     [](const picture::Trace& trace) { return trace.bars; });
}

bool is_alike(const Axis& a, const Axis& b) {
  return a.unit == b.unit && a.logarithmic == b.logarithmic && a.names == b.names;
}

}  // namespace

std::vector<std::vector<Plot>> plots_alike(const std::vector<PageRun>& runs, size_t standard) {
  std::vector<std::vector<Plot>> plots;
  size_t most = 0;
  plots.reserve(runs.size());
  for (const PageRun& run : runs) {
    plots.push_back(run.outcome.plots);
    most = std::max(most, plots.back().size());
  }
  for (size_t i = 0; i < most; ++i) {
    std::vector<Seen> heights, widths;
    bool from_zero = false;
    for (size_t run = 0; run < plots.size(); ++run) {
      if (i >= plots[run].size()) continue;
      Plot& plot = plots[run][i];
      const PlotContent content = picture::plot_content(plot, Alphabet::unicode);
      from_zero = from_zero || stands_on_zero(content);
      if (heights.empty() || is_alike(*heights.front().axis, plot.y)) {
        heights.push_back({run, &plot.y, content.y_range});
      }
      if (plot.x.time || !plot.x.names.empty()) continue;
      if (widths.empty() || is_alike(*widths.front().axis, plot.x)) {
        widths.push_back({run, &plot.x, content.x_range});
      }
    }
    if (!heights.empty()) align(heights, Along::height, standard, from_zero);
    if (!widths.empty()) align(widths, Along::width, standard, false);
  }
  return plots;
}

}  // namespace coterie::lab
