// How the prefix rules of a state change (keyspace/prefix_rules.h). The control group, or the only group,
// lists the prefixes that the operator wants. In a sharded cluster the movers then bring the rules in line
// with that list, step by step. Until then the list has no effect on keys.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

// Args: `add` or `drop`, and a prefix. The reply is 1 if the list has changed, else 0 or an error.
inline constexpr uint16_t change_prefixes_number = 1865;
std::span<const CommandDefinition> prefix_commands();
void change_prefixes(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

const std::vector<std::string>& wanted_prefixes(const StateData& state);  // ascending
// The list after such a change. The error says why the change is refused.
Result<std::vector<std::string>> prefixes_after(const StateData& state, bool adds,
                                                std::string_view prefix);

struct PrefixWork {
  std::string prefix = {};
  bool adds = false;

  bool operator==(const PrefixWork&) const = default;
};
// The rules that are not yet as wanted, in the order in which they are worked on.
std::vector<PrefixWork> prefix_work(const StateData& control);

// It causes no event of any kind. REQUIRES: state.shard != nullptr
void apply_rehash(StateData& state, const RehashStep& step);

// For snapshots, in which the frame stands before all keys, and for digests.
void write_prefixes(const StateData& state, snapshot::FrameWriter& frame);
bool read_prefixes(StateData& state, snapshot::FrameReader& in);  // false: malformed
void add_prefixes_to(Digest& digest, const StateData& state);

}  // namespace coterie::state
