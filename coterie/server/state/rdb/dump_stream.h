// Streams in payloads of DUMP and RESTORE (dump.h): the number of blocks, the blocks, then counters,
// groups and producers.
#pragma once

#include <cstdint>

#include "coterie/server/state/rdb/rdb_packed.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state::rdb {

// The first byte of the payload. Each adds to the one before.
enum class StreamFormat : uint8_t {
  redis_5 = 15,
  redis_7_0 = 19,  // how many entries were added, and read by each group
  redis_7_2 = 21,  // when consumers were last active
  redis_8_6 = 26,  // producers
  redis_8_8 = 27,  // released entries
};

// That of Redis 7.0, unless the stream has producers or released entries.
StreamFormat format_for(const Stream& stream);
uint16_t first_version_with(StreamFormat format);  // REQUIRES: format_for() can return it
// True: only a server that has this form of back lengths can read the block.
bool write_stream_block(const StreamBlock& block, BackLength form, Writer& out);
// What the format lacks is left out, but released entries go to the consumer "coterie-released".
void write_stream_end(const Stream& stream, StreamFormat format, Writer& out);

// Faults are latched in the reader: a format that is none of the above, and all that no commands
// could have made of a stream.
Stream read_stream(Reader& in, StreamFormat format, int64_t now_ms);

}  // namespace coterie::state::rdb
