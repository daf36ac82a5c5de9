// A node joins and another leaves while a client reads and writes. A ring assigns shards to nodes,
// and placement::ShardServer moves them. The client is told nothing: it follows redirections.
#pragma once

#include <cstdint>

#include "coterie/tools/picture/run.h"

namespace coterie::labs::sharding {

enum class Copying : uint8_t {
  live,
  // Mistakes:
  nothing,         // the owner changes, and no data move
  once,            // what is written after it was copied is not copied again
  writes_stopped,  // for the whole move
};

struct Migration {
  uint64_t shards = 0, shards_moved = 0;
  uint64_t requests = 0, redirected = 0, put_off = 0;
  uint64_t stale_reads = 0;  // that missed an acknowledged write
};

// Afterwards every key that has moved is read once more. REQUIRES: nodes >= 1
Migration observe_migration(Copying copying, uint32_t nodes, uint64_t seed);

// One shard of three keys moves, with a write and a read.
picture::Run draw_migration(Copying copying);

}  // namespace coterie::labs::sharding
