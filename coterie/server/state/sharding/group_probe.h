// A read that says where a group stands: how far its log goes, who holds locks in it, and how much it
// stores. Backups and imports ask all groups for it. The reply is a string with the wire form of a
// GroupProbe, whose fields are only appended.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t probe_group_number = 1860;  // any argument asks for Holder::slots

struct GroupProbe {
  struct Holder {
    TransactionId id;
    SlotRanges slots = {};  // in which it has locks
  };

  Index index = {};
  Term term = {};
  int64_t time_ms = 0;
  uint64_t catalog = 0;
  SlotRanges owned = {};
  std::vector<Holder> holders = {};
  uint64_t keys = 0, used_bytes = 0, ceiling_bytes = 0;
  bool shared = false;        // as in ImportRecord
  uint64_t prefix_rules = 0;  // their version

  bool is_locked_by(const TransactionId& id) const;
};

GroupProbe probe_group(const StateData& state, bool with_slots);
void reply_group_probe(const StateData& state, bool with_slots, ReplyBuilder& reply);
std::optional<GroupProbe> decode_group_probe(const Reply& reply);  // none: it is another reply

std::span<const CommandDefinition> probe_commands();

}  // namespace coterie::state
