// See message_order.h.
#include "coterie/server/shard/groups/message_order.h"

#include <algorithm>
#include <utility>

namespace coterie::shard {

void deliver_notices(node::ClientSink& clients, GroupId from, const Notices& notices) {
  for (const state::Published& one : notices.published)
    clients.on_group_message(from, one.channel, one.message, one.sharded);
}

bool MessageOrder::knows_users_of(const Notices& notices) const { return notices.users <= users_; }

bool MessageOrder::must_wait(const Notices& notices) const {
  if (!knows_users_of(notices)) return true;
  return std::ranges::any_of(notices.follows, [&](const state::MessageMark& mark) {
    const auto found = sources_.find(mark.group);
    if (found == sources_.end()) return true;
    const Source& source = found->second;
    return source.received < mark.index ||
           (!source.held.empty() && source.held.front().notices.index <= mark.index);
  });
}

void MessageOrder::receive(GroupId from, const Notices& notices, Instant now) {
  Source& source = sources_[from];
  if (notices.index) {
    source.received = source.newest = notices.index;
    source.arrival = ++arrivals_;
  }
  if (source.held.empty() && !must_wait(notices)) return deliver_notices(clients_, from, notices);
  uint64_t bytes = sizeof(Held);
  for (const state::Published& one : notices.published)
    bytes += sizeof one + one.channel.size() + one.message.size();
  source.held.push_back({from, notices, now + patience_, bytes});
  held_bytes_ += bytes;
}

void MessageOrder::forget(GroupId group, bool has_all) {
  if (!has_all) clients_.on_gap(node::Gap::commands_and_messages);
  advance(group, Index(UINT64_MAX));
  sources_[group].arrival = 0;
}

void MessageOrder::turn(Instant now) {
  constexpr Duration patience_for_users = seconds(30);
  const auto end_of = [&](const std::deque<Held>& held) {
    return held.front().until +
           (knows_users_of(held.front().notices) ? Duration() : patience_for_users);
  };
  while (held_bytes_ > 0) {
    std::deque<Held>* next = nullptr;
    bool waits = true;
    for (auto& [group, source] : sources_) {
      if (source.held.empty()) continue;
      waits = must_wait(source.held.front().notices);
      if (!waits || next == nullptr || end_of(source.held) < end_of(*next)) next = &source.held;
      if (!waits) break;
    }
    if (next == nullptr || (waits && now < end_of(*next) && held_bytes_ <= held_bytes_max)) return;
    const Held first = std::move(next->front());
    next->pop_front();
    held_bytes_ -= first.bytes;
    if (waits) clients_.on_gap(node::Gap::commands_and_messages);
    if (knows_users_of(first.notices)) deliver_notices(clients_, first.from, first.notices);
  }
}

std::vector<state::MessageMark> MessageOrder::take_news_for(GroupId target) {
  std::vector<state::MessageMark> news;
  const uint64_t told = arrivals_ == 0 ? 0 : std::exchange(sources_[target].told, arrivals_);
  if (told == arrivals_) return news;
  for (const auto& [group, source] : sources_) {
    if (group != target && source.arrival > told) news.push_back({group, source.newest});
  }
  return news;
}

}  // namespace coterie::shard
