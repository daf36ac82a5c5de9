// A file in blocks, each with a checksum and three copies: one anywhere, and two together in another
// rack. So a block survives any rack, and crosses between racks only once when it is written.
//
// Shvachko, Kuang, Radia & Chansler, "The Hadoop Distributed File System", 2010, section IV.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/random.h"

namespace coterie::mapreduce {

inline constexpr size_t copies_of_block = 3;

struct Block {
  std::string text;
  uint32_t checksum = 0;

  bool intact() const;
};
Block block_of(std::string text);

enum class Distance : uint8_t { same_machine, same_rack, other_rack };

// The workers are nodes 1, 2, 3 ..., rack after rack. The coordinator is the node after them.
struct Racks {
  uint32_t count = 1;
  uint32_t size = 3;  // workers in each

  uint32_t workers() const { return count * size; }
  NodeId coordinator() const { return NodeId(uint64_t{workers()} + 1); }
  uint64_t rack_of(NodeId worker) const { return (worker.value - 1) / size; }
  Distance distance(NodeId a, NodeId b) const;
  std::vector<NodeId> all() const;  // workers
};

// Who gets one more copy of a block: by the rule above, or any of `alive` where it cannot be kept.
// 0: all of them have one.
NodeId next_holder(const Racks& racks, const std::vector<NodeId>& holders,
                   const std::vector<NodeId>& alive, Random& random);

// The holders of a new block. REQUIRES: three workers at least
std::vector<NodeId> place_block(const Racks& racks, Random& random);

using Disk = std::map<uint32_t, Block>;  // of a worker, by the number of the block

}  // namespace coterie::mapreduce
