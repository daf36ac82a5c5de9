// Measures how much room a text takes in a plot, and shortens it where there is less. Widths are
// those of DejaVu Sans, the widest of the fonts that the pages ask for: with any other there is
// room to spare.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::picture {

struct Lettering {
  double size_px = 12;
  bool bold = false;
  bool columns = false;  // on a terminal: every character is 1 wide, and the text is ASCII

  double ascent() const { return size_px * 0.78; }  // of what is inked, above the baseline
  double descent() const { return size_px * 0.24; }
};

inline constexpr Lettering terminal_lettering{1, false, true};

// REQUIRES for all: valid UTF-8, as readable() gives it.
double width_of(std::string_view text, const Lettering& lettering);

// The text, or its beginning and an ellipsis.
std::string shortened(std::string_view text, double width, const Lettering& lettering);

// Broken between words, within them only where one is longer than a line. What does not fit in the
// lines is cut with an ellipsis.
std::vector<std::string> wrapped(std::string_view text, double width, size_t lines_most,
                                 const Lettering& lettering);

}  // namespace coterie::picture
