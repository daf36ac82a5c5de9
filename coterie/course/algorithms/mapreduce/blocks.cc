// See blocks.h.
#include "coterie/course/algorithms/mapreduce/blocks.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/crc32c.h"

namespace coterie::mapreduce {

bool Block::intact() const { return crc32c(text) == checksum; }

Block block_of(std::string text) {
  const uint32_t checksum = crc32c(text);
  return {std::move(text), checksum};
}

Distance Racks::distance(NodeId a, NodeId b) const {
  if (a == b) return Distance::same_machine;
  return rack_of(a) == rack_of(b) ? Distance::same_rack : Distance::other_rack;
}

std::vector<NodeId> Racks::all() const {
  std::vector<NodeId> ids(workers());
  for (size_t i = 0; i < ids.size(); ++i) ids[i] = NodeId(i + 1);
  return ids;
}

NodeId next_holder(const Racks& racks, const std::vector<NodeId>& holders,
                   const std::vector<NodeId>& alive, Random& random) {
  const auto beside_last = [&](NodeId id) {
    return !holders.empty() && racks.rack_of(id) == racks.rack_of(holders.back());
  };
  const bool in_one_rack = std::all_of(holders.begin(), holders.end(), beside_last);
  std::vector<NodeId> by_rule, others;
  for (const NodeId id : alive) {
    if (std::find(holders.begin(), holders.end(), id) != holders.end()) continue;
    (beside_last(id) != in_one_rack ? by_rule : others).push_back(id);
  }
  const std::vector<NodeId>& choices = by_rule.empty() ? others : by_rule;
  return choices.empty() ? NodeId() : choices[static_cast<size_t>(random.below(choices.size()))];
}

std::vector<NodeId> place_block(const Racks& racks, Random& random) {
  COTERIE_ASSERT(racks.workers() >= copies_of_block);
  const std::vector<NodeId> all = racks.all();
  std::vector<NodeId> holders;
  while (holders.size() < copies_of_block)
    holders.push_back(next_holder(racks, holders, all, random));
  return holders;
}

}  // namespace coterie::mapreduce
