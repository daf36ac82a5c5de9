// A waiting XREADGROUP ... CLAIM needs no command to be served: time alone makes a pending entry
// idle. So its waiter's deadline is the next time at which that happens, if this comes before the
// end of its timeout. At that deadline the core asks it again, and gives it a new deadline whenever
// it has found nothing. The functions are in commands/stream_read.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace coterie::state {

class Execution;
struct Stream;

namespace streams {

// Whether a waiting XREADGROUP with these arguments has CLAIM.
bool waits_to_claim(std::span<const std::string_view> args);
// Of the argument after BLOCK. A waiter with CLAIM keeps its deadline there.
std::optional<size_t> position_of_timeout(std::span<const std::string_view> args);
// The new deadline. It is after now, unless the timeout is over.
// REQUIRES: the execution has asked such a waiter again, and would_block()
int64_t next_claim_ms(const Execution& execution);

// The group of a waiting XREADGROUP with these arguments.
std::string_view group_of_reader(std::span<const std::string_view> args);
// How many entries of the stream, new or claimed, consumers like it could get. Counts up to `most`.
// REQUIRES: if it waits to claim, all deliveries of its group are indexed
uint64_t deliverable(const Stream& stream, std::span<const std::string_view> args, int64_t now_ms,
                     uint64_t most);

// By how much the reply of an XREADGROUP can exceed the size of its keys. A block stores its field
// names once, and the reply repeats them for each entry; and a key can be named twice.
uint64_t repeated_bytes_max(const Execution& x);

}  // namespace streams

}  // namespace coterie::state
