// Tells whether the finished tasks of an earlier driver belong to the same job. The engine, the workers
// and the memory do not count, because they do not change the output.
#pragma once

#include <span>
#include <string>

#include "coterie/data/mapreduce/job.h"

namespace coterie::map_reduce {

// Of the commands, the files that they name, their folder and variables, and the number of reducers: 16
// hexadecimal digits.
std::string fingerprint_of_programs(const Job& job);
// Of the files' names, sizes, times and samples, and of how they are split. `source` names whatever else
// they depend on.
std::string fingerprint_of_input(std::span<const Split> splits,
                                 std::span<const std::string> source);

}  // namespace coterie::map_reduce
