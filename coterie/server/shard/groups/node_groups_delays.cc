// See node_groups.h: the delays of local messages, and those that time limits leave out.
#include <utility>

#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard {

namespace {
constexpr Duration work_sign_interval = milliseconds(50), work_sign_gap_max = seconds(2);
}  // namespace

void NodeGroups::listen_for_delays() {
  listen(Topic::disks, [this](NodeId from, const Payload& message) {
    slow_syncs_.on_message(from, message, world_.now().monotonic);
  });
  listen(Topic::work, [this](NodeId from, const Payload& /*message*/) {
    busy_.on_sign(from, world_.now().monotonic, work_sign_gap_max);
  });
}

void NodeGroups::deliver_inbox() {
  if (inbox_.empty() && delays_.empty()) return;
  const Now now = world_.now();
  for (Received& received : std::exchange(inbox_, {})) {
    if (delays_.are_wanted() && received.from == self()) {
      delays_.hold(received.group, now.monotonic,
                   [this, received]() mutable { deliver(std::move(received), world_.now()); });
    } else {
      deliver(std::move(received), now);
    }
  }
  delays_.deliver_due(now.monotonic);
}

void NodeGroups::take_local_answers() {
  for (auto& answer : local_answers_) {
    if (delays_.are_wanted() && calls_.contains(answer.first)) {
      delays_.hold(calls_.at(answer.first).group, world_.now().monotonic,
                   [this, answer] { answers_.push_back(answer); });
    } else {
      answers_.push_back(std::move(answer));
    }
  }
  local_answers_.clear();
}

void NodeGroups::tell_of_work() {
  const Instant now = world_.now().monotonic;
  if (now < tell_of_work_at_) return;
  tell_of_work_at_ = now + work_sign_interval;
  for (const NodeId peer : control_.peers()) send(peer, Topic::work, {});
  send(self(), Topic::work, {});
}

void NodeGroups::on_peer_busy(NodeId peer) {
  if (!control_.is_peer(peer)) return;
  for (const auto& [group, replica] : replicas_.all()) replica->on_peer_busy(peer);
  const Now now = world_.now();
  for (const auto& [group, link] : links_) link->on_peer_busy(peer, now);
  busy_.on_sign(peer, now.monotonic, control_.election_timeout());
}

void NodeGroups::on_slow_link(NodeId peer) {
  const Now now = world_.now();
  for (const auto& [group, link] : links_) link->on_slow_link(peer, now);
  busy_.count_for(peer, now.monotonic, control_.election_timeout());
}

void NodeGroups::excuse_own_work(Now now) {
  const Duration total = world_.long_work();
  const Duration time = total - std::exchange(own_work_, total);
  if (time.ns == 0) return;
  for (const auto& [group, link] : links_) link->excuse(time, now);
  for (const auto& [group, replica] : replicas_.all()) replica->touch();
}

}  // namespace coterie::shard
