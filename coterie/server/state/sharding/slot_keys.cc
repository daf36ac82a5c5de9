// See slot_keys.h.
#include "coterie/server/state/sharding/slot_keys.h"

#include <algorithm>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

// CRC16 maps two bytes onto all its values. As a hash tag they are exempt from prefix rules.
std::string some_key_in(uint16_t slot) {
  for (unsigned bits = 0;; ++bits) {
    const char key[] = {'{', static_cast<char>(bits >> 8), static_cast<char>(bits), '}'};
    if (key_slot({key, 4}) == slot) return {key, 4};
  }
}

void reply_keys_in_slot(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                        ReplyBuilder& reply) {
  const uint16_t slot = key_slot(args[0]);
  const auto all = static_cast<int64_t>(state.keyspace.slot_size(db, slot));
  if (args.size() == 1) return reply.integer(all);
  int64_t left = std::clamp<int64_t>(parse_integer(args[1]).value_or(0), 0, all);
  reply.array(static_cast<size_t>(left));
  state.keyspace.visit_slot(db, slot, 0, [&](const Record& record) {
    if (left-- == 0) return false;
    reply.bulk(record.key());
    return true;
  });
}

}  // namespace coterie::state
