// See svg.h.
#include "coterie/tools/picture/plot/svg_writer.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::picture {

namespace {

constexpr double far_px = 100'000;
constexpr size_t signs = 5;
// Around their middle. The first two are elements of their own, which is shorter.
constexpr std::array<std::string_view, signs> outlines{
    "", "", "m0-4.8l4.4 7.8h-8.8z", "m0-4.9l4.9 4.9l-4.9 4.9l-4.9-4.9z",
    "m-4-1.9l2.1-2.1 1.9 1.9 1.9-1.9 2.1 2.1-1.9 1.9 1.9 1.9-2.1 2.1-1.9-1.9-1.9 1.9-2.1-2.1 "
    "1.9-1.9z"};

}  // namespace

std::string px(double value) {
  std::string text = fmt::format("{:.1f}", std::clamp(value, -far_px, far_px));
  if (text.ends_with(".0")) text.resize(text.size() - 2);
  return text == "-0" ? "0" : text;
}

void SvgWriter::text(std::string_view look, double x, double baseline, std::string_view text,
                     Anchor anchor) {
  const std::string_view side = anchor == Anchor::start    ? ""
                                : anchor == Anchor::middle ? " text-anchor=\"middle\""
                                                           : " text-anchor=\"end\"";
  drawn_ += fmt::format("<text class=\"{}\" x=\"{}\" y=\"{}\"{}>{}</text>\n", look, px(x),
                        px(baseline), side, html_escaped(text));
}

void SvgWriter::line(std::string_view look, double x1, double y1, double x2, double y2) {
  path(look, fmt::format("M{} {}L{} {}", px(x1), px(y1), px(x2), px(y2)));
}

void SvgWriter::path(std::string_view look, std::string_view d) {
  if (!d.empty()) drawn_ += fmt::format("<path class=\"{}\" d=\"{}\"/>\n", look, d);
}

void SvgWriter::rect(std::string_view look, const Box& box, std::string_view tip) {
  drawn_ +=
      fmt::format("<rect class=\"{}\" x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\"", look,
                  px(box.left), px(box.top), px(box.right - box.left), px(box.bottom - box.top));
  end_with_tip(tip, "rect");
}

void SvgWriter::sign(size_t series, double x, double y, std::string_view tip) {
  // After a round of colours the signs move on by one, so that no pair comes twice.
  const size_t shape = (series + series / series_colours) % signs;
  if (shape == 0) {
    drawn_ += fmt::format("<circle cx=\"{}\" cy=\"{}\" r=\"3.7\"", px(x), px(y));
    return end_with_tip(tip, "circle");
  }
  if (shape == 1) {
    drawn_ += fmt::format("<rect x=\"{}\" y=\"{}\" width=\"6.8\" height=\"6.8\"", px(x - 3.4),
                          px(y - 3.4));
    return end_with_tip(tip, "rect");
  }
  drawn_ += fmt::format("<path d=\"M{} {}{}\"", px(x), px(y), outlines[shape]);
  end_with_tip(tip, "path");
}

void SvgWriter::end_with_tip(std::string_view tip, std::string_view tag) {
  drawn_ += tip.empty() ? "/>\n" : fmt::format("><title>{}</title></{}>\n", html_escaped(tip), tag);
}

void SvgWriter::open(std::string_view look) { drawn_ += fmt::format("<g class=\"{}\">\n", look); }

void SvgWriter::close() { drawn_ += "</g>\n"; }

}  // namespace coterie::picture
