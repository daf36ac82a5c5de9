// A waiting request takes data only on its node's word that the client is still there
// (state/element_reservations.h). This is what the state and the nodes say to each other about that.
#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::state {

// A node gets this in place of a reply to a request that goes on waiting. No reply begins like it.
inline constexpr std::string_view reservation_notice = "?";

// The node's answer. Args: number (decimal) of the waiting request, which is of the same session.
inline constexpr uint16_t accept_reservation_number = 1285;

// So long in log time, a reservation keeps its element from other waiters. It can still be accepted later.
inline constexpr int64_t reservation_holds_ms = 300;

}  // namespace coterie::state
