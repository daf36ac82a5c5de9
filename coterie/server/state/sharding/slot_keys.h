// CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT in a sharded cluster, where another node may hold the slot. The
// read names the slot by a key, so it is routed, redirected and made to wait like any other.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::state {

struct StateData;

namespace number {
// Args: any key of the slot, and how many keys to list. Without that number they are counted.
inline constexpr uint16_t keys_in_slot = 1820;
}  // namespace number

std::string some_key_in(uint16_t slot);  // REQUIRES: slot < slots
// REQUIRES: !args.empty()
void reply_keys_in_slot(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                        ReplyBuilder& reply);

}  // namespace coterie::state
