// Runs the program in the middle of a pipe once, for one batch. The end of its input makes any program
// write what it has buffered, and its exit code says whether that output is complete. So its output belongs
// to the batch's position, whatever it does with the records.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::pipe {

// Gets a line without its end. An error ends the run, and becomes its result.
using LineTaker = std::function<Result<void>(std::string_view line)>;

struct ProgramOptions {
  std::vector<std::string> command;  // not empty; the first word is looked up in PATH
  Duration timeout = seconds(60);    // how long it may neither read input nor write output
  std::stop_token stop = {};
};

// Passes on each line of the output as it comes, and copies the program's standard error to ours. The
// program has its own process group, which is killed when the run ends.
//   Fault::not_found  it cannot be started
//   Fault::refused    it has failed, hung, or left input unread
//   Fault::invalid    a line is longer than twice record_bytes_max
//   Fault::timed_out  a stop was requested
Result<void> run_program(const ProgramOptions& options, std::string_view input,
                         const LineTaker& take);

// The command that lets a shell run `line`. Where there is bash, a pipeline fails if any part of it does.
std::vector<std::string> shell_command(const std::string& line);

}  // namespace coterie::pipe
