// Styles and scripts of the diagram, the same for every run. They are files of their own kinds in
// coterie/tools/picture/page/, put into the program when it is built.
#pragma once

#include <string_view>
#include <vector>

namespace coterie::picture {

struct PageParts {
  std::string_view light, dark;           // the colours, as declarations
  std::vector<std::string_view> rules;    // of the style, all nested below .space-time
  std::string_view body;                  // what stands below the heading
  std::vector<std::string_view> scripts;  // together the body of one function of (section, options)
  std::string_view page_rules, page_script;  // of a page that is nothing but a diagram
};

PageParts page_parts();

}  // namespace coterie::picture
