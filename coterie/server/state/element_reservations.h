// A client that is gone takes nothing (docs/decisions/0066-offers.md). The state cannot know whether a
// waiter's client is still connected, or whether its node is alive. So a waiter takes data only during a
// request of its own node, which sends its cancellations ahead of its other requests.
//
// If the data come from elsewhere, they stay in their key and are reserved for the waiter. Its node accepts
// the reservation if it still has the client. A reservation holds one element for a short time. After that the
// element is reserved for the next waiter too, and the silent node's reservations hold nothing any more.
//
// Waiters that only read, such as XREAD, are served at once. The Executor's part is in
// executor_waiters.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/format/element_reservations.h"

namespace coterie::state {

class State;
struct StateData;
struct Waiter;

// Data that a waiter would take if it were asked now.
struct Supply {
  Bytes key;
  Bytes group;            // of consumers, if the key is a stream
  bool reserved = false;  // all of it, by reservations for others
};

// Looks at these keys of the waiter, and prefers data that are not reserved. None: it would take nothing
// from them. It may build an index, but changes nothing that is replicated.
std::optional<Supply> supply_for(StateData& state, const Waiter& waiter,
                                 std::span<const Bytes> keys);

// What a node that has missed entries must know of an applied request: its reply, reservation_notice, or an
// empty reply if it only waits. None: the state knows nothing of it.
std::optional<Reply> outcome_so_far(const State& state, SessionId session, uint64_t number);

}  // namespace coterie::state
