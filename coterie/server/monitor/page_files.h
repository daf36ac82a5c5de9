// The files of the console, made from the folder `page` when the program is built.
#pragma once

#include <span>
#include <string_view>

namespace coterie::monitor {

struct PageFile {
  std::string_view name, text;
};

std::span<const PageFile> page_files();

}  // namespace coterie::monitor
