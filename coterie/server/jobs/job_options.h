// What a node's settings say of the cluster's jobs (docs/decisions/0132-jobs.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::jobs {

// A job's standard input is the node's data directory, because the path of a socket must be short.
inline constexpr std::string_view socket_file = "jobs.socket";
inline constexpr std::string_view url_of_node = "unix:///proc/self/fd/0/jobs.socket";

// The program writes one line to its standard output whenever its health changes: a problem, or nothing if it
// works. Its standard error goes to the node's log, and the last line of that says why it has failed.
struct JobCommand {
  std::vector<std::string> words = {};      // empty: the job is not configured
  std::vector<std::string> variables = {};  // NAME=VALUE, besides the node's environment
};

struct JobOptions {
  JobCommand backup = {}, standby = {};
  // It runs beside the backup, whenever the last verified backup is older than the interval.
  JobCommand verification = {};
  Duration verification_interval = {};
};

}  // namespace coterie::jobs
