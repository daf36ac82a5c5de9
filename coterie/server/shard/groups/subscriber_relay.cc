// See subscriber_relay.h.
#include "coterie/server/shard/groups/subscriber_relay.h"

#include <algorithm>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/publish.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

namespace {

constexpr uint64_t relayed_report_bytes = 2u << 20;
constexpr Duration relay_look_interval = milliseconds(100), relay_retry_interval = seconds(1);
constexpr Duration counts_kept_without_link = seconds(1);

}  // namespace

void SubscriberRelay::report(node::Ticket ticket, std::span<const std::string_view> args) {
  due_at_ = Instant{INT64_MIN};
  world_.want_turn();
  if (!state::apply_subscriber_report(own_, state::relayed_session, args)) {
    answers_.emplace_back(ticket, reply_integer(0));
    return;
  }
  unsent_.emplace_back(args.begin(), args.end());
  waiting_.push_back(ticket);
}

void SubscriberRelay::turn(Instant now) {
  if (now < due_at_) return;
  due_at_ = now + relay_look_interval;
  outages_.observe(groups_, now);
  drop_unreachable(now);
  if (own_.by_session().empty()) return;
  const state::ShardMap& map = *groups_.map();
  bool is_complete = true;
  for (const state::GroupRecord& group : map.groups) {
    if (group.id == state::control_group || group.identity)
      is_complete &= update(group.id, copies_[group.id], now);
  }
  std::erase_if(copies_, [&](const auto& one) {
    return one.second.calls == 0 && map.find(one.first) == nullptr;
  });
  unsent_.clear();
  if (!is_complete) return;
  for (const node::Ticket ticket : std::exchange(waiting_, {}))
    answers_.emplace_back(ticket,
                          reply_integer(static_cast<int64_t>(state::relayed_session.value)));
}

// True: there is no need to wait for this group.
bool SubscriberRelay::update(GroupId group, Copy& copy, Instant now) {
  if (copy.begun) {
    for (const std::vector<std::string>& words : unsent_) send(group, words);
  }
  if (copy.calls == 0 && now >= copy.next_try_at && groups_.leader(group) &&
      !(copy.begun && is_counted(group, copy.session))) {
    copy.next_try_at = now + relay_retry_interval;
    // The group's status may merely be old, and an empty report finds that out.
    if (std::exchange(copy.begun, true)) {
      send(group, {"change"});
    } else {
      send_all(group);
    }
  }
  return (copy.begun && copy.calls == 0) || copy.has_failed || outages_.is_down(group);
}

bool SubscriberRelay::is_counted(GroupId group, SessionId session) const {
  if (group == state::control_group) {
    const node::Catalog* control = groups_.catalog();
    return control == nullptr || control->subscriber_counts().by_session().contains(session);
  }
  const HeardStatus* heard = groups_.status_of(group);
  return heard == nullptr || std::ranges::count(heard->status.subscribing, session) > 0;
}

void SubscriberRelay::send_all(GroupId group) {
  std::vector<std::string> words{"begin"};
  uint64_t bytes = 0;
  own_.by_session().at(state::relayed_session).visit(0, [&](const auto& count) {
    if (bytes >= relayed_report_bytes) {
      send(group, words);
      words.assign(1, "change");
      bytes = 0;
    }
    words.push_back(std::to_string(static_cast<int>(count.kind)));
    words.push_back(std::to_string(count.clients));
    words.emplace_back(count.name.view());
    bytes += state::SessionSubscribers::bytes_of(count.name.view());
    return true;
  });
  send(group, words);
}

void SubscriberRelay::send(GroupId group, const std::vector<std::string>& words) {
  ++copies_[group].calls;
  const auto on_reply = [this, group](const Reply& reply) {
    Copy& copy = copies_[group];
    due_at_ = Instant{INT64_MIN};
    --copy.calls;
    if (!copy.begun) return;
    uint64_t session = 0;
    if (reply.view().starts_with(':') &&
        state::parse_unsigned(reply.view().substr(1, reply.size() - 3), session) && session != 0) {
      if (copy.calls == 0) copy.session = SessionId(session), copy.has_failed = false;
      return;
    }
    // Counts that were dropped are sent again at once. If that fails too, there is no room for them.
    copy.begun = false;
    copy.has_failed = !std::exchange(copy.session, {}) || is_error(reply);
    if (!copy.has_failed) copy.next_try_at = Instant{INT64_MIN};
  };
  groups_.write(group, *state::command_by_number(state::number::count_subscribers),
                std::vector<std::string_view>(words.begin(), words.end()), on_reply);
}

// The session of a node that has died stays open for half a minute, but its clients are gone.
void SubscriberRelay::drop_unreachable(Instant now) {
  if (now < check_links_at_) return;
  check_links_at_ = now + counts_kept_without_link / 4;
  const std::map<NodeId, Instant> before = std::exchange(unreachable_since_, {});
  for (const GroupId group : groups_.led_here()) {
    if (group == state::control_group || !groups_.summary(group).has_subscribers) continue;
    const node::Catalog* led = groups_.find(group)->catalog();
    for (const auto& [session, counts] : led->subscriber_counts().by_session()) {
      const NodeId node = led->node_of(session);
      if (!node || counts.size() == 0 || node == groups_.self() ||
          (groups_.control().is_peer(node) && world_.network().connected(node)))
        continue;
      const auto known = before.find(node);
      const Instant since = known == before.end() ? now : known->second;
      if (now - since < counts_kept_without_link) {
        unreachable_since_[node] = since;
        continue;
      }
      const std::string text = std::to_string(session.value);
      const std::string_view argument = text;
      groups_.write(group, *state::command_by_number(state::number::drop_subscribers),
                    {&argument, 1}, {});
    }
  }
}

}  // namespace coterie::shard
