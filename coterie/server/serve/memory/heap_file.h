// Lends memory to a node for an entry that would kill it. A committed entry must do the same on every replica, so the
// node cannot refuse it. But shared pages do not count against `ulimit -d`, and those of a file not even against
// a cgroup, once they are written back (docs/decisions/0093-search.md).
#pragma once

#include <cstdint>
#include <string>

namespace coterie::server {

// From now on this thread allocates up to `bytes` in a file without a name in that directory. If that is empty,
// the file is in memory. Later calls go on with the first file. False: it cannot.
bool begin_heap_file(const std::string& directory, uint64_t bytes);
uint64_t heap_file_bytes();  // the most that it has held
// It allocates in memory again. What is in the file stays there until it is freed.
void end_heap_file();

}  // namespace coterie::server
