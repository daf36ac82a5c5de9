// The pages and the node libraries of coterie/course/exercises/, put into the program when it is built, so that
// an installed program needs no source tree. Solutions are not among them.
#pragma once

#include <string_view>

namespace coterie::exercise {

// `path` is below that folder: "README.md", "01-echo/README.md", "lib/coterie_node.py".
// Empty: there is none.
std::string_view text_of(std::string_view path);

}  // namespace coterie::exercise
