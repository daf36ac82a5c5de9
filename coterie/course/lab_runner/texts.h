// The texts of "the course": five introductions to distributed systems that the labs follow. Their
// short names stand in sources, lessons and pages.
#pragma once

#include <string>
#include <string_view>

namespace coterie::lab {

// Of "Module 01, 3.1; Smith" which texts these are, in one sentence; empty: none is named.
std::string texts_named(std::string_view mentions);
std::string all_texts();  // the same of all five

}  // namespace coterie::lab
