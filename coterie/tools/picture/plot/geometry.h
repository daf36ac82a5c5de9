// The geometry of plots: places for labels without overlap, and lines clipped to the plot's area.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace coterie::picture {

struct Box {
  double left = 0, top = 0, right = 0, bottom = 0;
};

// Labels in a column, each beside what it names.
struct Label {
  double wanted = 0;  // its middle
  double height = 0;
};

// The middles that they get: in the same order, none over another, all between `top` and `bottom`,
// and moved as little as that allows (least squares: isotonic regression, Barlow et al. 1972).
// Empty: there is no room. REQUIRES: ordered by `wanted`.
std::vector<double> spread(const std::vector<Label>& labels, double top, double bottom);

// Texts that hang on upright lines above the plot, `gap` beside them.
struct Hanging {
  double at = 0;  // its line
  double width = 0;
};
struct Hung {
  size_t row = 0;  // 0: the lowest
  double left = 0;
};

// Each beside its line, as low as it can be without covering another text or having a line pass
// through it. Where not all have room between `left` and `right` and in the rows, the widest have
// no place.
std::vector<std::optional<Hung>> hang(const std::vector<Hanging>& texts, double left, double right,
                                      size_t rows_most, double gap);

// What is drawn already, roughly: so that a text can look for a free place.
class Ink {
 public:
  Ink(double width, double height);

  // REQUIRES: not far outside.
  void line(double x1, double y1, double x2, double y2);
  void fill(const Box& box);
  size_t under(const Box& box) const;  // cells of the box that are not free

 private:
  void mark(double x, double y);

  size_t columns_, rows_;
  std::vector<bool> cells_;
};

// From points to what a pen does: lines that are cut at the edge of the plot, and as few points as
// show the same.

struct Spot {
  double x = 0, y = 0;
};

// Leaves of the line from a to b what lies in the box; false: nothing does.
bool clip(Spot& a, Spot& b, const Box& box);

// Between two points the value of the first holds.
std::vector<Spot> as_steps(const std::vector<Spot>& spots);

// Of the points that share a narrow column the first, the lowest, the highest and the last: the
// line through them looks as that through all does (Jugel et al., "M4", VLDB 2014).
std::vector<Spot> thinned(const std::vector<Spot>& spots);

// Of the points that share a narrow column the highest or lowest: the edge of an area.
enum class Edge { upper, lower };
std::vector<Spot> edge_of(const std::vector<Spot>& spots, Edge edge);

// Places on the line within the box, `every` apart in x, the first after `first`; none on what is
// upright.
std::vector<Spot> places_along(const std::vector<Spot>& spots, const Box& box, double first,
                               double every);

// The line as the data of a path, without what lies outside of the box.
std::string path_within(const std::vector<Spot>& spots, const Box& box);

}  // namespace coterie::picture
