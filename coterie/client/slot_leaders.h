// Which node leads the group of a command's key in a sharded cluster. Every node serves every command,
// so a wrong or old answer only costs a hop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace coterie::client {

// The slot of the word that is most likely the first key. None for messages, which keep their order only
// if they all go through one node.
std::optional<uint16_t> likely_slot(std::span<const std::string> command);

class SlotLeaders {
 public:
  SlotLeaders() = default;
  // From NodeView::shards. What is malformed is left out.
  explicit SlotLeaders(std::string_view shards);

  uint64_t leader_of(uint16_t slot) const;  // 0: not known

 private:
  struct Range {
    int64_t first = 0;
    uint64_t leader = 0;
  };
  std::map<int64_t, Range> by_last_slot_;
};

}  // namespace coterie::client
