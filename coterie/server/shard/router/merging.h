// How many requests from the front of a connection queue go into one run (run.h). Without a run, a pipeline takes a
// fan-out for each change of its group.
#pragma once

#include <cstddef>
#include <deque>

#include "coterie/server/shard/router/request.h"

namespace coterie::shard {

// Of one fan-out. A single request may be larger.
inline constexpr size_t fanout_requests_max = 1'024, fanout_bytes_max = 1u << 20;
inline constexpr size_t shared_requests_max = 256;  // of one run

// 0: the next fan-out goes to single groups. A request for a group without a leader is never merged.
// REQUIRES: !queue.empty()
size_t requests_for_one_run(std::deque<Request>& queue, Routing& routing);

}  // namespace coterie::shard
