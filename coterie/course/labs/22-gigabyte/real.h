// On this machine: how well and how fast LZ4 and Zstandard compress, what that does to a transfer
// between two processes, and the rsync algorithm on a million records.
#pragma once

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::bulk {

// Adds three tables and rows of Kind::real. Takes some seconds and 200 MB of memory.
void measure(const lab::Setup& setup, lab::Outcome& outcome);

}  // namespace coterie::labs::bulk
