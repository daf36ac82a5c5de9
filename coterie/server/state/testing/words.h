// For tests: a line or a pattern, taken apart.
#pragma once

#include <iterator>
#include <sstream>
#include <string>
#include <vector>

namespace coterie::state {

// Separated by white space. Quotes have no meaning.
inline std::vector<std::string> words_of(const std::string& line) {
  std::istringstream in(line);
  return {std::istream_iterator<std::string>(in), {}};
}

// With the empty parts, except at the end.
inline std::vector<std::string> split_at(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

}  // namespace coterie::state
