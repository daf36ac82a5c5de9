// See network.h.
#include "coterie/tools/picture/plot/network.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/tools/picture/plot/frame.h"
#include "coterie/tools/picture/plot/svg.h"

namespace coterie::picture {

namespace {

using Look = Network::Look;

constexpr double radius_px = 17, row_px = 78, column_px = 150, margin_px = 12;
constexpr size_t cell_columns = 9, cell_lines = 2;  // from one node to the next on a terminal

size_t columns_of(const Network& network) {
  size_t most = 0;
  for (const Network::Node& node : network.nodes) most = std::max(most, node.column);
  return most + 1;
}
size_t rows_of(const Network& network) {
  size_t most = 0;
  for (const Network::Node& node : network.nodes) most = std::max(most, node.row);
  return most + 1;
}

std::string_view group_of(Look look) {
  return look == Look::weak ? "p-course" : look == Look::added ? "p-s1" : "p-theory";
}

std::string circle(double x, double y, double radius) {
  return fmt::format("M{} {}a{} {} 0 1 0 {} 0a{} {} 0 1 0 {} 0", px(x - radius), px(y), px(radius),
                     px(radius), px(2 * radius), px(radius), px(radius), px(-2 * radius));
}

std::string network_svg(const Network& network, const PlotSize& size) {
  SvgWriter svg;
  const std::string title = readable(network.title);
  const double top = draw_title(svg, title, size.width, 0) + margin_px + radius_px;
  const double apart =
      std::min(column_px, (size.width - 2 * (margin_px + radius_px)) /
                              std::max(1.0, static_cast<double>(columns_of(network) - 1)));
  const auto x = [&](size_t i) {
    return margin_px + radius_px + apart * static_cast<double>(network.nodes[i].column);
  };
  const auto y = [&](size_t i) { return top + row_px * static_cast<double>(network.nodes[i].row); };
  for (const Network::Line& line : network.lines) {
    const double dx = x(line.to) - x(line.from), dy = y(line.to) - y(line.from);
    const double cut = radius_px / std::max(1.0, std::hypot(dx, dy));
    svg.open(group_of(line.look));
    // A weak line is drawn twice, side by side: it is known without its colour too.
    for (const double aside : {-2.0, 2.0}) {
      if (line.look != Look::weak && aside > 0) continue;
      const double off = line.look == Look::weak ? aside / std::max(1.0, std::hypot(dx, dy)) : 0;
      svg.line(line.look == Look::added ? "p-line p-dashed" : "p-line",
               x(line.from) + dx * cut - dy * off, y(line.from) + dy * cut + dx * off,
               x(line.to) - dx * cut - dy * off, y(line.to) - dy * cut + dx * off);
    }
    svg.close();
  }
  for (size_t i = 0; i < network.nodes.size(); ++i) {
    const Network::Node& node = network.nodes[i];
    svg.open(group_of(node.look));
    svg.path("p-line", circle(x(i), y(i), radius_px));
    if (node.look == Look::weak) svg.path("p-line", circle(x(i), y(i), radius_px - 4));
    svg.close();
    svg.text("", x(i), y(i) + text_lettering.ascent() / 2, readable(node.name),
             SvgWriter::Anchor::middle);
  }
  std::vector<std::string> notes;
  notes.reserve(network.notes.size());
  for (const std::string& note : network.notes) notes.push_back(readable(note));
  const double end = top + row_px * static_cast<double>(rows_of(network) - 1) + radius_px;
  const double bottom = draw_notes(svg, notes, size.width, end + margin_px);
  return fmt::format(
      "<svg class=\"plot {}\" viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"{}\">\n{}</svg>\n",
      size.width < narrow_px ? "narrow" : "wide", px(size.width), px(bottom), html_escaped(title),
      svg.drawn());
}

}  // namespace

std::string network_figure(const Network& network) {
  return "<figure class=\"plots\">\n" + network_svg(network, wide_plot) +
         network_svg(network, narrow_plot) + "</figure>\n";
}

std::string network_text(const Network& network, size_t width) {
  std::vector<std::string> canvas(cell_lines * (rows_of(network) - 1) + 1,
                                  std::string(cell_columns * columns_of(network), ' '));
  const auto column = [&](size_t i) { return 2 + cell_columns * network.nodes[i].column; };
  const auto row = [&](size_t i) { return cell_lines * network.nodes[i].row; };
  for (const Network::Line& line : network.lines) {
    const bool weak = line.look == Look::weak;
    const size_t left = std::min(column(line.from), column(line.to));
    const size_t right = std::max(column(line.from), column(line.to));
    const size_t high = std::min(row(line.from), row(line.to));
    const size_t low = std::max(row(line.from), row(line.to));
    if (line.look == Look::added || (left != right && high != low)) continue;
    for (size_t i = left; i < right; ++i) canvas[high][i] = weak ? '=' : '-';
    for (size_t i = high; i < low; ++i) canvas[i][left] = weak ? '#' : '|';
  }
  for (size_t i = 0; i < network.nodes.size(); ++i) {
    const Network::Node& node = network.nodes[i];
    const std::string name = readable(node.name, cell_columns / 2, Alphabet::ascii);
    const std::string shown = node.look == Look::weak ? "[" + name + "]" : "(" + name + ")";
    canvas[row(i)].replace(column(i) - 1, shown.size(), shown);
  }
  std::string text;
  const auto add = [&](const std::string& words) {
    for (const std::string& line : wrapped(readable(words, readable_bytes_usual, Alphabet::ascii),
                                           static_cast<double>(width), 4, terminal_lettering))
      text += line + "\n";
  };
  add(network.title);
  for (std::string& line : canvas) {
    line.insert(0, "  ");
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  for (const std::string& note : network.notes) add(note);
  return text;
}

}  // namespace coterie::picture
