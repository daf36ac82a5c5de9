// Styles and scripts of the pages, the same for every lab. They are files of their own kinds in
// coterie/course/lab_runner/page/, put into the program when it is built.
#pragma once

#include <string_view>

namespace coterie::lab {

std::string_view page_style();
std::string_view page_begin();   // runs before anything is painted
std::string_view page_script();  // the rest of page/*.js, in one function

}  // namespace coterie::lab
