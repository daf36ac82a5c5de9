// A view as a job's input. Its parts are copied side by side into the run's folder, and the view is closed.
// So workers need no login, retries read the same bytes, and a long job pins no memory in the cluster.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/client/changes/view.h"

namespace coterie::map_reduce {

// Appends the key, a tab, the value and a newline. In the key and in a string, backslash, tab, newline and
// CR become \\, \t, \n and \r. Other types are JSON. Fault::invalid: the record has no whole value.
Result<void> append_record_line(std::string& text, const changes::Record& record);

// Within the run's folder: "view/part-00003".
std::string view_part_path(uint32_t part);

// Writes the files of all parts, and returns the view's revision. Errors are those of changes::View and of
// files. Fault::invalid: a value is longer than `line_bytes_max`.
Result<uint64_t> copy_view(const client::Client& client, const std::vector<std::string>& prefixes,
                           uint32_t parts, uint64_t line_bytes_max, const std::string& run_folder,
                           const std::stop_token& stop);

}  // namespace coterie::map_reduce
