// See node_groups.h: the delays that time limits leave out, and how nodes hear of them.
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
