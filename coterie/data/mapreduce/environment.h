// The environment variables of mappers, combiners and reducers.
#pragma once

#include <string>
#include <vector>

#include "coterie/data/mapreduce/job.h"

namespace coterie::map_reduce {

// This process's locale and time zone, as NAME=VALUE. They change what programs print, so those of the
// driver hold on all workers.
std::vector<std::string> own_locale();

// That of this process without its locale, with the job's variables and with those that Hadoop Streaming
// sets. `input_path` is used for a map task.
std::vector<std::string> environment_of_programs(const Ticket& ticket,
                                                 const std::string& input_path);

}  // namespace coterie::map_reduce
