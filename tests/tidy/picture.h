// The picture of the modules and their dependencies, made from coterie/LAYERS: an SVG
// (docs/internals/architecture.svg) and the same in text for docs/internals/ARCHITECTURE.md. Modules stand above those
// they use; dependencies that others imply are left out.
#pragma once

#include <string>

#include "tests/tidy/layers.h"

namespace coterie::tidy {

std::string draw_svg(const Layers& layers);
std::string draw_text(const Layers& layers);  // a fenced block of Markdown

inline constexpr std::string_view generated_begin =
    "<!-- modules: made from coterie/LAYERS by tests/tidy -->\n";
inline constexpr std::string_view generated_end = "<!-- end of modules -->";

// `page` with what stands between its two marks replaced by `generated`; unchanged when it has no
// marks.
std::string with_generated_part(const std::string& page, const std::string& generated,
                                std::string_view begin_mark = generated_begin,
                                std::string_view end_mark = generated_end);

}  // namespace coterie::tidy
