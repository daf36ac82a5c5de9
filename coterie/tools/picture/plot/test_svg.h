// Reads a drawn plot back from its SVG elements, for the tests: its texts with the room that they
// take.
#pragma once

#include <regex>
#include <string>
#include <vector>

#include "coterie/tools/picture/plot/svg_writer.h"

namespace coterie::picture {

struct DrawnText {
  std::string text;
  Box box;
};

inline std::string unescaped(std::string text) {
  for (const auto& [escape, plain] : std::vector<std::pair<std::string, std::string>>{
           {"&lt;", "<"}, {"&gt;", ">"}, {"&quot;", "\""}, {"&#39;", "'"}, {"&amp;", "&"}}) {
    for (size_t at = 0; (at = text.find(escape, at)) != std::string::npos; at += plain.size()) {
      text.replace(at, escape.size(), plain);
    }
  }
  return text;
}

inline std::vector<DrawnText> texts_of(const std::string& svg) {
  static const std::regex element(
      "<text class=\"([^\"]*)\" x=\"([^\"]*)\" y=\"([^\"]*)\"(?: "
      "text-anchor=\"(\\w+)\")?>([^<]*)<");
  std::vector<DrawnText> texts;
  for (std::sregex_iterator i(svg.begin(), svg.end(), element), end; i != end; ++i) {
    const std::string look = (*i)[1], anchor = (*i)[4], text = unescaped((*i)[5]);
    const Lettering& lettering = look == "p-title"           ? title_lettering
                                 : look == "p-title p-small" ? narrow_title_lettering
                                                             : text_lettering;
    const double width = width_of(text, lettering), y = std::stod((*i)[3]);
    const double share = anchor.empty() ? 0 : anchor == "middle" ? 0.5 : 1;
    const double left = std::stod((*i)[2]) - width * share;
    texts.push_back({text, {left, y - lettering.ascent(), left + width, y + lettering.descent()}});
  }
  return texts;
}

inline Box view_box_of(const std::string& svg) {
  static const std::regex view("viewBox=\"0 0 ([^ ]*) ([^\"]*)\"");
  std::smatch found;
  if (!std::regex_search(svg, found, view)) return {};
  return {0, 0, std::stod(found[1]), std::stod(found[2])};
}

// Texts over each other or outside of the picture, as sentences. Half a pixel is rounding.
inline std::vector<std::string> badly_placed(const std::string& svg) {
  constexpr double slack = 0.6;
  std::vector<std::string> found;
  const Box view = view_box_of(svg);
  const std::vector<DrawnText> texts = texts_of(svg);
  for (size_t i = 0; i < texts.size(); ++i) {
    const Box& a = texts[i].box;
    if (a.left < -slack || a.top < -slack || a.right > view.right + slack ||
        a.bottom > view.bottom + slack) {
      found.push_back("outside: " + texts[i].text);
    }
    for (size_t j = 0; j < i; ++j) {
      const Box& b = texts[j].box;
      if (a.left + slack < b.right && b.left + slack < a.right && a.top + slack < b.bottom &&
          b.top + slack < a.bottom) {
        found.push_back(texts[j].text + " / " + texts[i].text);
      }
    }
  }
  return found;
}

}  // namespace coterie::picture
