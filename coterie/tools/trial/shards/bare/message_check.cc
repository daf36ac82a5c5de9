// See message_check.h.
#include "coterie/tools/trial/shards/bare/message_check.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/server/shard/groups/message_order.h"

namespace coterie::trial {

namespace {

// The channel of a message is its group, and the text its index, which counts from 1.
class OrderedListener final : public node::ClientSink {
 public:
  void on_reply(node::Ticket /*ticket*/, Reply /*reply*/) override {}
  void on_gap(node::Gap /*gap*/) override { wrong = "a gap is told, and no message is missing"; }
  void on_published(const Payload& channel, const Payload& message) override {
    const GroupId group(std::stoull(channel.text()));
    if (!may_deliver_next(group) || std::stoull(message.text()) != ++delivered[group])
      wrong = fmt::format("message {} of group {} overtakes another", message.view(), group);
  }

  bool may_deliver_next(GroupId group) {
    if (delivered[group] >= arrived[group]) return false;
    const shard::Notices& next = sent[group][delivered[group]];
    return next.users <= users && std::ranges::all_of(next.follows, [&](const auto& mark) {
             return delivered[mark.group] >= mark.index.value;
           });
  }

  std::map<GroupId, std::vector<shard::Notices>> sent;
  std::map<GroupId, uint64_t> arrived, delivered;
  uint64_t users = 0;
  std::optional<std::string> wrong;
};

}  // namespace

std::optional<std::string> check_message_order(Random& random) {
  constexpr uint64_t groups = 3;
  OrderedListener listener;
  shard::MessageOrder order(listener, seconds(1));
  uint64_t users = 0;
  for (int step = 0; step < 300 && !listener.wrong; ++step) {
    const GroupId group(2 + random.below(groups)), other(2 + random.below(groups));
    std::vector<shard::Notices>& sent = listener.sent[group];
    if (random.chance(0.05)) ++users;
    if (random.chance(0.1)) order.know_users(listener.users = users);
    if (random.chance(0.45)) {
      const Index index(sent.size() + 1), heard(listener.sent[other].size());
      sent.push_back({.index = index,
                      .published = {{Payload::copy_of(std::to_string(group.value)),
                                     Payload::copy_of(std::to_string(index.value))}},
                      .users = users});
      if (other != group && heard) sent.back().follows.push_back({other, heard});
    } else if (listener.arrived[group] < sent.size()) {
      order.receive(group, sent[listener.arrived[group]++], Instant{0});
    }
    if (random.chance(0.5)) continue;
    order.turn(Instant{0});
    if (listener.may_deliver_next(group))
      return fmt::format("a message of group {} is held back without a reason", group);
  }
  return listener.wrong;
}

}  // namespace coterie::trial
