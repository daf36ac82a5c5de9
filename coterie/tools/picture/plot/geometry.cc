// See geometry.h.
#include "coterie/tools/picture/plot/geometry.h"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "coterie/tools/picture/plot/svg_writer.h"

namespace coterie::picture {

namespace {

constexpr double cell_px = 3;

}  // namespace

std::vector<double> spread(const std::vector<Label>& labels, double top, double bottom) {
  // Without the heights of those above, the labels only have to be in order.
  struct Group {
    double sum = 0;
    size_t count = 0;
    double mean() const { return sum / static_cast<double>(count); }
  };
  std::vector<Group> groups;
  groups.reserve(labels.size());
  double above = 0;
  for (const Label& label : labels) {
    groups.push_back({label.wanted - label.height / 2 - above, 1});
    above += label.height;
    while (groups.size() > 1 && groups[groups.size() - 2].mean() > groups.back().mean()) {
      const Group last = groups.back();
      groups.pop_back();
      groups.back().sum += last.sum;
      groups.back().count += last.count;
    }
  }
  if (above > bottom - top) return {};
  std::vector<double> middles;
  middles.reserve(labels.size());
  double passed = 0;
  for (const Group& group : groups) {
    const double start = std::clamp(group.mean(), top, bottom - above);
    for (size_t i = 0; i < group.count; ++i) {
      const double height = labels[middles.size()].height;
      middles.push_back(start + passed + height / 2);
      passed += height;
    }
  }
  return middles;
}

namespace {

// One way to hang texts: each on a given side of its line. The rows follow from that, as a text has
// to be above every line that would pass through it.
class Arrangement {
 public:
  Arrangement(const std::vector<Hanging>& texts, uint32_t on_left, double gap) : gap_(gap) {
    places_.reserve(texts.size());
    for (size_t i = 0; i < texts.size(); ++i) {
      const bool left = (on_left >> i & 1u) != 0;
      places_.push_back({0, left ? texts[i].at - gap_ - texts[i].width : texts[i].at + gap_});
    }
  }

  bool is_between(const std::vector<Hanging>& texts, double left, double right) const {
    for (size_t i = 0; i < texts.size(); ++i) {
      if (places_[i].left < left || places_[i].left + texts[i].width > right) return false;
    }
    return true;
  }
  bool find_rows(const std::vector<Hanging>& texts, size_t rows_most);
  size_t height() const {
    size_t sum = 0, most = 0;
    for (const Hung& one : places_) sum += one.row, most = std::max(most, one.row);
    return most * (texts_max + 1) * texts_max + sum;
  }
  const std::vector<Hung>& places() const { return places_; }

  static constexpr size_t texts_max = 12;  // all sides of so many can be tried

 private:
  double gap_;
  std::vector<Hung> places_;
};

bool Arrangement::find_rows(const std::vector<Hanging>& texts, size_t rows_most) {
  const auto pierces = [&](size_t line, size_t text) {
    const double left = places_[text].left;
    return texts[line].at > left - gap_ && texts[line].at < left + texts[text].width + gap_;
  };
  const auto touch = [&](size_t i, size_t j) {
    return places_[j].left < places_[i].left + texts[i].width + gap_ &&
           places_[i].left < places_[j].left + texts[j].width + gap_;
  };
  for (bool moved = true; moved;) {
    moved = false;
    for (size_t i = 0; i < texts.size(); ++i) {
      for (size_t j = 0; j < texts.size(); ++j) {
        if (i == j) continue;
        const bool above = pierces(j, i) && places_[i].row <= places_[j].row;
        const bool beside =
            !pierces(j, i) && !pierces(i, j) && touch(i, j) && places_[i].row == places_[j].row;
        if (!above && !beside) continue;
        places_[i].row = places_[j].row + 1;
        if (places_[i].row >= rows_most) return false;
        moved = true;
      }
    }
  }
  return true;
}

}  // namespace

std::vector<std::optional<Hung>> hang(const std::vector<Hanging>& texts, double left, double right,
                                      size_t rows_most, double gap) {
  std::vector<std::optional<Hung>> hung(texts.size());
  std::vector<size_t> kept(texts.size());
  for (size_t i = 0; i < kept.size(); ++i) kept[i] = i;
  const auto narrower = [&](size_t a, size_t b) { return texts[a].width < texts[b].width; };
  while (!kept.empty()) {
    std::vector<Hanging> some;
    some.reserve(kept.size());
    for (const size_t i : kept) some.push_back(texts[i]);
    std::optional<Arrangement> best;
    const uint32_t ways = kept.size() > Arrangement::texts_max ? 0 : 1u << kept.size();
    for (uint32_t on_left = 0; on_left < ways; ++on_left) {
      Arrangement one(some, on_left, gap);
      if (!one.is_between(some, left, right) || !one.find_rows(some, rows_most)) continue;
      if (!best || one.height() < best->height()) best = one;
    }
    if (best) {
      for (size_t i = 0; i < kept.size(); ++i) hung[kept[i]] = best->places()[i];
      break;
    }
    kept.erase(std::max_element(kept.begin(), kept.end(), narrower));
  }
  return hung;
}

Ink::Ink(double width, double height)
    : columns_(static_cast<size_t>(width / cell_px) + 1),
      rows_(static_cast<size_t>(height / cell_px) + 1),
      cells_(columns_ * rows_) {}

void Ink::mark(double x, double y) {
  if (x < 0 || y < 0) return;
  const auto column = static_cast<size_t>(x / cell_px), row = static_cast<size_t>(y / cell_px);
  if (column < columns_ && row < rows_) cells_[row * columns_ + column] = true;
}

void Ink::line(double x1, double y1, double x2, double y2) {
  const double length = std::max(std::fabs(x2 - x1), std::fabs(y2 - y1));
  const auto steps = static_cast<size_t>(length / cell_px) + 1;
  for (size_t i = 0; i <= steps; ++i) {
    const double share = static_cast<double>(i) / static_cast<double>(steps);
    mark(x1 + (x2 - x1) * share, y1 + (y2 - y1) * share);
  }
}

void Ink::fill(const Box& box) {
  for (double y = box.top; y < box.bottom + cell_px; y += cell_px) {
    line(box.left, std::min(y, box.bottom), box.right, std::min(y, box.bottom));
  }
}

size_t Ink::under(const Box& box) const {
  size_t count = 0;
  const auto cell = [](double at) { return static_cast<size_t>(std::max(at, 0.0) / cell_px); };
  for (size_t row = cell(box.top); row <= cell(box.bottom) && row < rows_; ++row) {
    for (size_t column = cell(box.left); column <= cell(box.right) && column < columns_; ++column) {
      if (cells_[row * columns_ + column]) ++count;
    }
  }
  return count;
}

// Liang and Barsky 1984: the part that is inside, as shares of the line.
bool clip(Spot& a, Spot& b, const Box& box) {
  double from = 0, to = 1;
  const double dx = b.x - a.x, dy = b.y - a.y;
  const double sides[4][2] = {
      {-dx, a.x - box.left}, {dx, box.right - a.x}, {-dy, a.y - box.top}, {dy, box.bottom - a.y}};
  for (const auto& [toward, room] : sides) {
    if (toward == 0) {
      if (room < 0) return false;
    } else if (toward < 0) {
      from = std::max(from, room / toward);
    } else {
      to = std::min(to, room / toward);
    }
  }
  if (from > to) return false;
  const Spot start = a;
  if (from > 0) a = {start.x + dx * from, start.y + dy * from};
  if (to < 1) b = {start.x + dx * to, start.y + dy * to};
  return true;
}

std::vector<Spot> as_steps(const std::vector<Spot>& spots) {
  std::vector<Spot> steps;
  steps.reserve(spots.size() * 2);
  for (const Spot& spot : spots) {
    if (!steps.empty()) steps.push_back({spot.x, steps.back().y});
    steps.push_back(spot);
  }
  return steps;
}

namespace {

constexpr double column_px = 2;

// Which of the points, from `begin` on, are in its column.
struct Column {
  size_t end = 0, highest = 0, lowest = 0;
};

Column column_at(const std::vector<Spot>& spots, size_t begin) {
  Column column{begin, begin, begin};
  const double place = std::floor(spots[begin].x / column_px);
  for (; column.end < spots.size() && std::floor(spots[column.end].x / column_px) == place;
       ++column.end) {
    if (spots[column.end].y < spots[column.highest].y) column.highest = column.end;
    if (spots[column.end].y > spots[column.lowest].y) column.lowest = column.end;
  }
  return column;
}

}  // namespace

std::vector<Spot> thinned(const std::vector<Spot>& spots) {
  std::vector<Spot> kept;
  for (size_t begin = 0; begin < spots.size();) {
    const auto [end, highest, lowest] = column_at(spots, begin);
    size_t last = spots.size();
    for (const size_t i : {begin, std::min(highest, lowest), std::max(highest, lowest), end - 1}) {
      if (i != last) kept.push_back(spots[i]);
      last = i;
    }
    begin = end;
  }
  return kept;
}

std::vector<Spot> edge_of(const std::vector<Spot>& spots, Edge edge) {
  std::vector<Spot> kept;
  for (size_t begin = 0; begin < spots.size();) {
    const Column column = column_at(spots, begin);
    kept.push_back(spots[edge == Edge::upper ? column.highest : column.lowest]);
    begin = column.end;
  }
  return kept;
}

std::vector<Spot> places_along(const std::vector<Spot>& spots, const Box& box, double first,
                               double every) {
  std::vector<Spot> places;
  double left = first;  // to go to the next place
  for (size_t i = 1; i < spots.size(); ++i) {
    Spot a = spots[i - 1], b = spots[i];
    if (!clip(a, b, box) || a.x == b.x) continue;
    const double length = std::fabs(b.x - a.x);
    for (; left <= length; left += every) {
      const double share = left / length;
      places.push_back({a.x + (b.x - a.x) * share, a.y + (b.y - a.y) * share});
    }
    left -= length;
  }
  return places;
}

std::string path_within(const std::vector<Spot>& spots, const Box& box) {
  std::string d;
  std::string pen;  // where it stands
  for (size_t i = 1; i < spots.size(); ++i) {
    Spot a = spots[i - 1], b = spots[i];
    if (!clip(a, b, box)) continue;
    const std::string start = px(a.x) + " " + px(a.y), end = px(b.x) + " " + px(b.y);
    if (start != pen) d += "M" + start;
    if (start != end || start != pen) d += "L" + end;
    pen = end;
  }
  return d;
}

}  // namespace coterie::picture
