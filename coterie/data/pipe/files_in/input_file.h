// Finds the files of a load. Standard input and named pipes can be read only once, so they are copied
// to temporary files, which have no names and vanish with the process.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/folder_files.h"
#include "coterie/os/descriptor.h"

namespace coterie::pipe {

struct InputFile {
  std::string name;  // for messages
  std::string path;  // can be opened any number of times while `copy` lives
  os::Descriptor copy = os::Descriptor();
  bool may_be_cut_off = false;  // it is a copy, and ends in the middle of a line
};

inline bool names_standard_input(std::string_view path) {
  return path == "-" || path == "/dev/stdin";
}

// For FileOptions::paths. A pattern without a match stays, so that opening it names it. Errors are
// those of copying, and name the file.
Result<std::vector<InputFile>> find_input_files(const std::vector<std::string>& patterns,
                                                const std::stop_token& stop);

}  // namespace coterie::pipe
