// What calls cost on this machine. Each measurement adds a table of its times, and a row which
// checks that the work was really done.
#pragma once

#include "coterie/base/result.h"
#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::remote_calls {

// All of the following, in some seconds. One that fails adds a row that says why.
void measure(const lab::Setup& setup, lab::Outcome& outcome);

Result<void> measure_one_call(lab::Outcome& outcome);   // from a function call to a Raft write
Result<void> measure_thousand(lab::Outcome& outcome);   // a loop, a pipeline, one call
Result<void> measure_sizes(lab::Outcome& outcome);      // small against large messages
Result<void> measure_encodings(lab::Outcome& outcome);  // binary against JSON
Result<void> measure_servers(lab::Outcome& outcome);    // threads against an event loop

}  // namespace coterie::labs::remote_calls
