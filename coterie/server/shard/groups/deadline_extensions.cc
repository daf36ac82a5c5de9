// See deadline_extensions.h.
#include "coterie/server/shard/groups/deadline_extensions.h"

#include <algorithm>
#include <utility>

namespace coterie::shard {

namespace {
constexpr Duration work_sign_interval = milliseconds(50), work_sign_gap_max = seconds(2);
}  // namespace

void DeadlineExtensions::listen() {
  groups_.listen(Topic::disks, [this](NodeId from, const Payload& message) {
    slow_syncs_.on_message(from, message, world_.now().monotonic);
  });
  groups_.listen(Topic::work, [this](NodeId from, const Payload& /*message*/) {
    busy_.on_sign(from, world_.now().monotonic, work_sign_gap_max);
  });
}

// It slows the time limits of calls down, so that those which are under way when the disks turn slow
// get the longer limit too. It must not slow down the repetition of lost requests: one pause of a node
// looks like a slow sync, and would hold each of them up for ten seconds or more.
void DeadlineExtensions::extend_for_slow_syncs(Duration interval) {
  const Now now = world_.now();
  Duration own_sync = control_.recent_sync();
  for (const auto& [id, group] : replicas_.all())
    own_sync = std::max(own_sync, group->recent_sync());
  if (const std::optional<Payload> report = slow_syncs_.observe(own_sync, now.monotonic)) {
    for (const NodeId peer : control_.peers()) groups_.send(peer, Topic::disks, *report);
    groups_.send(groups_.self(), Topic::disks, *report);
  }
  const Duration extension = slow_sync() * syncs_of_a_request;
  if (extension.ns == 0) return;
  const Duration limit = control_.options().replica.request_timeout + extension;
  const Duration time = interval * (extension.ns * 1'000 / limit.ns) / 1'000;
  control_.obey(node::ExtendRequests{time});
  for (const auto& [group, link] : links_) link->extend_limits(time, now);
}

void DeadlineExtensions::tell_of_work() {
  const Instant now = world_.now().monotonic;
  if (now < tell_of_work_at_) return;
  tell_of_work_at_ = now + work_sign_interval;
  for (const NodeId peer : control_.peers()) groups_.send(peer, Topic::work, {});
  groups_.send(groups_.self(), Topic::work, {});
}

void DeadlineExtensions::on_peer_busy(NodeId peer) {
  if (!control_.is_peer(peer)) return;
  for (const auto& [group, replica] : replicas_.all()) replica->on_peer_busy(peer);
  const Now now = world_.now();
  for (const auto& [group, link] : links_) link->on_peer_busy(peer, now);
  busy_.on_sign(peer, now.monotonic, control_.election_timeout());
}

// A transaction that waits for that group keeps its locks in others, so all requests get more time.
void DeadlineExtensions::on_writes_held(GroupLink& link, NodeId leader, Now now) {
  link.on_peer_busy(leader, now);
  busy_.count_for(NodeId(), now.monotonic, control_.election_timeout());
}

void DeadlineExtensions::on_slow_link(NodeId peer) {
  const Now now = world_.now();
  for (const auto& [group, link] : links_) link->on_slow_link(peer, now);
  busy_.count_for(peer, now.monotonic, control_.election_timeout());
}

void DeadlineExtensions::extend_for_own_work(Now now) {
  const Duration total = world_.long_work();
  const Duration time = total - std::exchange(own_work_, total);
  if (time.ns == 0) return;
  for (const auto& [group, link] : links_) link->extend_deadlines(time, now);
  for (const auto& [group, replica] : replicas_.all()) replica->touch();
}

}  // namespace coterie::shard
