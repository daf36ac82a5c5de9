// Writes lines, texts and signs as elements of SVG. Places are pixels of its viewBox, written with
// one decimal; colours come from the style (style.cc).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "coterie/tools/picture/plot/geometry.h"
#include "coterie/tools/picture/plot/text_width.h"

namespace coterie::picture {

inline constexpr Lettering text_lettering{12};
inline constexpr Lettering title_lettering{16, true};
inline constexpr Lettering narrow_title_lettering{15, true};
inline constexpr double narrow_px = 500;  // a picture narrower than this is for a phone
inline constexpr double line_px = 15;     // from one line of text to the next
inline constexpr double title_line_px = 20;

inline constexpr size_t series_colours = 5;

// "12.3", "12"; what lies far outside stays a number that a browser can read.
std::string px(double value);

class SvgWriter {
 public:
  enum class Anchor { start, middle, end };

  // `look` are classes of the style. Texts are escaped here. REQUIRES: they are readable().
  void text(std::string_view look, double x, double baseline, std::string_view text,
            Anchor anchor = Anchor::start);
  void line(std::string_view look, double x1, double y1, double x2, double y2);
  void path(std::string_view look, std::string_view d);
  void rect(std::string_view look, const Box& box, std::string_view tip = {});
  // One of five shapes, so that no series is known by its colour alone.
  void sign(size_t series, double x, double y, std::string_view tip = {});

  // What is drawn between the two has these classes around it.
  void open(std::string_view look);
  void close();

  const std::string& drawn() const { return drawn_; }

 private:
  void end_with_tip(std::string_view tip, std::string_view tag);

  std::string drawn_;
};

}  // namespace coterie::picture
