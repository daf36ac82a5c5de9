// Runs a job from its input to its committed output (docs/data/mapreduce.md).
#pragma once

#include "coterie/data/mapreduce/journal.h"
#include "coterie/data/mapreduce/request.h"

namespace coterie::map_reduce {

// With a journal, it resumes what earlier drivers have finished, and keeps what it has finished itself if it
// fails. Without one (null), a failure leaves nothing behind. After success the journal is empty. Errors
// are those of TaskLoop::run(), JobFolder, find_input_files(), split_file() and copy_view().
// REQUIRES: request.job.output is from output_path(), and there is a client if there are view_prefixes
Result<Summary> run_job(const Request& request, Journal* journal);

}  // namespace coterie::map_reduce
