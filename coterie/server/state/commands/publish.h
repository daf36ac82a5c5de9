// PUBLISH and SPUBLISH, and the internal commands by which nodes keep the counts of subscribers
// (subscriber_counts.h) that those two answer from. Their definitions are in commands/key.cc.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"

namespace coterie::state {

class Execution;
class SubscriberCounts;
struct StateData;

namespace number {
// Args: `begin` or `change`, then three for each name: its kind (Subscription) and its number of
// clients, both decimal, and the name. `begin` replaces the counts of the session that sends it.
// The reply is that session, or 0 if it has no counts afterwards: its node has to begin again.
// A report that lets all counts together grow beyond subscriber_bytes_max() leaves it none.
inline constexpr uint16_t count_subscribers = 17;
inline constexpr uint16_t drop_subscribers = 18;  // args: a session (decimal)
// Args: any key of a group, and a message for `event_claims_channel`, a shard channel. It has no other
// effect. See server/connection/primaries/announcers.h.
inline constexpr uint16_t claim_events = 19;
}  // namespace number

inline constexpr std::string_view event_claims_channel = "__coterie__:announcer";

// The node of a sharded cluster passes each report on to all groups. It then answers with this in place
// of a session.
inline constexpr SessionId relayed_session{INT64_MAX};
bool relays_subscribers(const StateData& control);
// `args`: those of count_subscribers. False: the session has no counts, or not all of them.
bool apply_subscriber_report(SubscriberCounts& counts, SessionId session,
                             std::span<const std::string_view> args);

void publish(Execution& x);
void spublish(Execution& x);
void claim_events(Execution& x);
void count_subscribers(StateData& state, SessionId session, std::span<const std::string_view> args,
                       ReplyBuilder& reply);
void drop_subscribers(StateData& state, std::span<const std::string_view> args,
                      ReplyBuilder& reply);

}  // namespace coterie::state
