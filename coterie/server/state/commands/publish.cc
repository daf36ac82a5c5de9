// See commands/publish.h.
#include "coterie/server/state/commands/publish.h"

#include <algorithm>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// What matching costs a script. Few patterns come near their worst case.
constexpr uint64_t steps_per_pattern = 2, match_steps_per_step = 32;

void publish_to(Subscription kind, Execution& x) {
  const StateData* state = x.context().state;
  const auto receivers = state == nullptr ? SubscriberCounts::Receivers{}
                                          : state->subscribers.receivers(kind, x.arg(0));
  if (!receivers) {
    x.note_work(SubscriberCounts::match_steps_max / match_steps_per_step);
    return x.reply().error(
        "ERR matching this channel against the subscribed patterns could take too long: use a "
        "shorter name, or fewer and shorter patterns");
  }
  x.note_work(receivers->patterns_tried * steps_per_pattern +
              receivers->match_steps / match_steps_per_step);
  x.publish(x.arg(0), x.arg(1), kind == Subscription::shard_channel);
  x.reply().integer(static_cast<int64_t>(receivers->count));
}

bool set_counts(SubscriberCounts& counts, SessionId session,
                std::span<const std::string_view> args) {
  for (; args.size() >= 3; args = args.subspan(3)) {
    const int64_t kind = parse_integer(args[0]).value_or(-1);
    const int64_t clients = parse_integer(args[1]).value_or(-1);
    if (kind < 0 || kind > static_cast<int64_t>(Subscription::shard_channel) || clients < 0 ||
        clients > UINT32_MAX)
      return false;
    if (!counts.set(session, static_cast<Subscription>(kind), args[2],
                    static_cast<uint32_t>(clients)))
      return false;
  }
  return args.empty();
}

}  // namespace

void publish(Execution& x) { publish_to(Subscription::channel, x); }
void spublish(Execution& x) { publish_to(Subscription::shard_channel, x); }

bool relays_subscribers(const StateData& control) {
  return control.shard != nullptr && !control.predates(Old::channels_in_slots);
}

bool apply_subscriber_report(SubscriberCounts& counts, SessionId session,
                             std::span<const std::string_view> args) {
  if (args.empty()) return false;
  if (args[0] == "begin") counts.begin(session);
  return counts.by_session().contains(session) && set_counts(counts, session, args.subspan(1));
}

void claim_events(Execution& x) {
  x.publish(event_claims_channel, x.arg(1), true);
  x.reply().simple("OK");
}

void count_subscribers(StateData& state, SessionId session, std::span<const std::string_view> args,
                       ReplyBuilder& reply) {
  SubscriberCounts& counts = state.subscribers;
  if (!args.empty() && args[0] == "begin") counts.drop(session);
  // After the ceiling has fallen, a node can still report that its counts shrink.
  const uint64_t bytes_max = std::max(subscriber_bytes_max(state), counts.memory_bytes());
  const bool counted =
      apply_subscriber_report(counts, session, args) && counts.memory_bytes() <= bytes_max;
  if (!counted) counts.drop(session);
  reply.integer(counted ? static_cast<int64_t>(session.value) : 0);
}

void drop_subscribers(StateData& state, std::span<const std::string_view> args,
                      ReplyBuilder& reply) {
  if (const auto session = args.size() == 1 ? parse_integer(args[0]) : std::nullopt)
    state.subscribers.drop(SessionId(static_cast<uint64_t>(*session)));
  reply.simple("OK");
}

}  // namespace coterie::state
