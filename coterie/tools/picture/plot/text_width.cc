// See text_width.h.
#include "coterie/tools/picture/plot/text_width.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace coterie::picture {

namespace {

// From ' ' to '~', in hundredths of the font's size.
constexpr std::array<uint8_t, 95> widths{
    32, 40, 46, 84, 64, 95, 78, 27, 39,  39, 50, 84, 32, 36, 32, 34, 64, 64, 64, 64, 64, 64, 64, 64,
    64, 64, 34, 34, 84, 84, 84, 53, 100, 68, 69, 70, 77, 63, 58, 77, 75, 29, 29, 66, 56, 86, 75, 79,
    60, 79, 69, 63, 61, 73, 68, 99, 69,  61, 69, 39, 34, 39, 84, 50, 50, 61, 63, 55, 63, 62, 35, 63,
    63, 28, 28, 58, 28, 97, 63, 61, 63,  63, 41, 52, 39, 63, 59, 82, 59, 59, 52, 64, 34, 64, 84};
constexpr double bold_wider = 1.15;
constexpr double raised_digit = 0.45, narrow_script = 0.85, wide_script = 1.05;

// Bytes of the character that begins with `lead`.
size_t length_of(char lead) {
  const auto byte = static_cast<unsigned char>(lead);
  return byte < 0xc0 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}

double character_width(std::string_view character) {
  const auto lead = static_cast<unsigned char>(character[0]);
  if (lead >= ' ' && lead <= '~') return widths[lead - ' '] / 100.0;
  // Superscripts: U+2070..U+207F, and three that are older.
  if (character.starts_with("\xe2\x81") || character == "¹" || character == "²" ||
      character == "³") {
    return raised_digit;
  }
  // From U+0800 on, but for punctuation, are mostly scripts with wide letters.
  return lead < 0xe0 || lead == 0xe2 ? narrow_script : wide_script;
}

std::string_view ellipsis(const Lettering& lettering) { return lettering.columns ? "..." : "…"; }

// As many whole characters as fit, one at least.
size_t bytes_within(std::string_view text, double width, const Lettering& lettering) {
  size_t at = 0;
  double used = 0;
  while (at < text.size()) {
    const size_t length = std::min(length_of(text[at]), text.size() - at);
    used += width_of(text.substr(at, length), lettering);
    if (used > width && at > 0) break;
    at += length;
  }
  return at;
}

// "5 ms", "4.9 %": a short word after a digit.
bool parts_unit(std::string_view text, size_t space) {
  const size_t word = text.find(' ', space + 1);
  const size_t length = std::min(word, text.size()) - space - 1;
  return space > 0 && text[space - 1] >= '0' && text[space - 1] <= '9' && length <= 3;
}

// Where to break a text of which `most` bytes fit: at a space, but not between a number and its
// unit.
size_t line_end(std::string_view text, size_t most) {
  if (most == text.size()) return most;
  for (size_t space = most; space > 0; --space) {
    if (text[space] == ' ' && !parts_unit(text, space)) return space;
  }
  return most;
}

}  // namespace

double width_of(std::string_view text, const Lettering& lettering) {
  if (lettering.columns) return static_cast<double>(text.size());
  double width = 0;
  for (size_t at = 0; at < text.size();) {
    const size_t length = std::min(length_of(text[at]), text.size() - at);
    width += character_width(text.substr(at, length));
    at += length;
  }
  return width * lettering.size_px * (lettering.bold ? bold_wider : 1);
}

std::string shortened(std::string_view text, double width, const Lettering& lettering) {
  if (width_of(text, lettering) <= width) return std::string(text);
  const std::string_view end = ellipsis(lettering);
  std::string_view kept =
      text.substr(0, bytes_within(text, width - width_of(end, lettering), lettering));
  while (kept.size() > 1 && kept.ends_with(' ')) kept.remove_suffix(1);
  return std::string(kept) + std::string(end);
}

std::vector<std::string> wrapped(std::string_view text, double width, size_t lines_most,
                                 const Lettering& lettering) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    if (lines.size() + 1 == lines_most) {
      lines.push_back(shortened(text, width, lettering));
      break;
    }
    const size_t end = line_end(text, bytes_within(text, width, lettering));
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(end);
    while (text.starts_with(' ')) text.remove_prefix(1);
  }
  return lines;
}

}  // namespace coterie::picture
