// A waiting XREADGROUP ... CLAIM needs no command to be served: time alone makes a pending entry
// idle. So its waiter's deadline is the next time at which that happens, if this comes before the
// end of its timeout. At that deadline the core asks it again, and gives it a new deadline whenever
// it has found nothing. The functions are in commands/stream_read.cc.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace coterie::state {

class Execution;

namespace streams {

// Whether a waiting XREADGROUP with these arguments has CLAIM.
bool waits_to_claim(std::span<const std::string_view> args);
// The new deadline. It is after now, unless the timeout is over.
// REQUIRES: the execution has asked such a waiter again, and would_block()
int64_t next_claim_ms(const Execution& execution);

}  // namespace streams

}  // namespace coterie::state
