// A Plot for a terminal, in plain ASCII: the same finding, scales and roles as on a page, a sign
// for each curve. At most `width` columns wide and, but for many names or marks, 18 lines high.
#pragma once

#include <cstddef>
#include <string>

#include "coterie/tools/picture/plot/plot.h"

namespace coterie::picture {

inline constexpr size_t plot_columns_usual = 78;
inline constexpr size_t plot_columns_least = 40;

// REQUIRES: width >= plot_columns_least. Ends with a line's end.
std::string plot_text(const Plot& plot, size_t width = plot_columns_usual);

}  // namespace coterie::picture
