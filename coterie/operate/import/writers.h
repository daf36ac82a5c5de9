// What a server can tell of its writers when an import is about to end. Its replication stream is not enough:
// there a deletion looks like an expiry, and a writer that pauses looks like one that has stopped.
#pragma once

#include <cstdint>

#include "coterie/operate/import/source.h"

namespace coterie::importer {

// Over all primaries. Expiry and eviction do not count, and neither does a server that refuses to tell.
Result<uint64_t> calls_of_writes(Source& source);
// False: the source refuses writes, or none of its clients has ended with a write.
Result<bool> may_have_pausing_writer(Source& source);

}  // namespace coterie::importer
