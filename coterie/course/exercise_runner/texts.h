// The pages and the node libraries of coterie/course/exercises/, put into the program when it is built, so that
// an installed program needs no source tree. Solutions are not among them.
#pragma once

#include <span>
#include <string_view>

namespace coterie::exercise {

struct Text {
  std::string_view
      path;  // below coterie/course/exercises/: "README.md", "01-echo/README.md", "lib/coterie_node.py"
  std::string_view text;
};

// By path.
std::span<const Text> texts();
// Empty: there is none.
std::string_view text_of(std::string_view path);

}  // namespace coterie::exercise
