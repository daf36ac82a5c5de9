// The messages of the SWIM protocol. See swim.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::detect {

enum class Standing : uint8_t { alive, suspect, dead };  // in rising order: see overrides()
const char* standing_name(Standing standing);

// What is said of a member. Only the member itself raises its incarnation, to answer a claim that
// it is suspect or dead, or when it has begun anew.
struct Claim {
  NodeId member;
  uint32_t incarnation = 0;
  Standing standing = Standing::alive;

  bool operator==(const Claim&) const = default;
};

// Which of two claims about one member holds: the later incarnation's, then the worse. So claims
// have one order, and members that have heard the same ones agree, in whatever order they came.
bool overrides(const Claim& claim, const Claim& known);

// With 13 bytes for each, a message fits into a datagram that no network takes apart.
inline constexpr size_t members_a_message = 100;

struct SwimMessage {
  enum class Kind : uint8_t {
    ping,          // answer with an ack
    ping_request,  // ping `party` for me
    ack,
    join,     // I know hardly anybody: answer with `members`
    members,  // of all that the sender knows a part, in `news`; the others are on their way
  };
  Kind kind = Kind::ping;
  uint32_t incarnation = 0;  // of the sender
  // The number that the one who probes has given; 0: no probe. members: how many there are in all.
  uint64_t probe = 0;
  // ping_request: whom to ping. ping, ack: for whom it is, when a helper is in between; else 0.
  NodeId party;
  std::vector<Claim> news;
};

}  // namespace coterie::detect
