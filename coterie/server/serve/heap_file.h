// Lends the disk to a node that dies of one entry at every start. A committed entry must do the same on every
// replica, so the node cannot refuse it. But pages of a shared file count neither against `ulimit -d` nor, once they
// are written back, against a cgroup (docs/decisions/0124-index-growth.md).
#pragma once

#include <cstdint>
#include <string>

namespace coterie::server {

// From now on this thread allocates up to `bytes` in a file without a name in that directory. False: it cannot.
bool begin_heap_file(const std::string& directory, uint64_t bytes);
// It allocates in memory again. What is in the file stays there until it is freed.
void end_heap_file();

}  // namespace coterie::server
