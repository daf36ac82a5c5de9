// What must hold for the blocks of a replica after each entry: a stored leaf says of its block what the block's
// elements say, and the leaves of an ordered tree are in order. Searches rely on that without reading a block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "coterie/base/payload.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::trial {

class BlockRules {
 public:
  using Written = std::map<state::ValueName, Payload>;

  // `written` has all blocks, and outlives it. Reading them from a node would disturb its cache.
  explicit BlockRules(const Written& written) : written_(written) {}

  // Returns what is wrong.
  std::optional<std::string> look(const state::StateData& replica);

 private:
  const char* wrong_with(const state::Value& value);

  const Written& written_;
  std::set<uint64_t> checked_;  // digests of values and of leaves
};

}  // namespace coterie::trial
