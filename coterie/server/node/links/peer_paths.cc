// See peer_paths.h.
#include "coterie/server/node/links/peer_paths.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
constexpr char path_frame_kind = 6;
constexpr size_t path_header_bytes = 18;
constexpr Duration path_look_interval = milliseconds(250);
constexpr size_t complaints_at_once = 3;
// Frames of others are dropped beyond it, so that they cannot break this node's own link.
constexpr uint64_t carrying_queue_bytes_max = 48u << 20;
}  // namespace

bool is_about_a_path(const Payload& frame) {
  return frame.size() >= path_header_bytes && frame.data()[0] == path_frame_kind;
}

Payload PeerPaths::header(Purpose purpose, NodeId origin, NodeId target) {
  PayloadBuilder out(path_header_bytes);
  out.push(path_frame_kind);
  out.push(static_cast<char>(purpose));
  wire::encode(out, origin);
  wire::encode(out, target);
  return out.take();
}

void PeerPaths::tell(NodeId peer, Purpose purpose, NodeId hop) {
  if (links_.connected(hop) && owner_.knows_paths(hop))
    links_.send(hop, {header(purpose, options_.self, peer)});
}

void PeerPaths::send_ping(NodeId peer, Purpose purpose, const Ping& ping) {
  if (connected(peer) && owner_.knows_paths(peer))
    links_.send(next_hop(peer), {header(purpose, options_.self, peer), to_wire(ping)});
}

PeerPaths::Path* PeerPaths::find(NodeId peer) {
  const auto found = paths_.find(peer);
  return found == paths_.end() ? nullptr : &found->second;
}

NodeId PeerPaths::next_hop(NodeId to) const {
  const auto found = paths_.find(to);
  return found != paths_.end() && found->second.via ? found->second.via : to;
}

uint64_t PeerPaths::queued_bytes(NodeId to) const {
  const auto found = paths_.find(to);
  if (found == paths_.end()) return links_.queued_bytes(to);
  const Path& path = found->second;
  return links_.queued_bytes(path.via ? path.via : to) + path.outbox.bytes();
}

void PeerPaths::send(NodeId to, std::vector<Payload> parts) {
  Path* path = holds_frames_ ? find(to) : nullptr;
  if (path == nullptr || (path->outbox.empty() && !(connected(to) && owner_.knows_paths(to))))
    return send_now(to, std::move(parts));
  size_t bytes = 0;
  for (const Payload& part : parts) bytes += part.size();
  if (!path->outbox.empty() && !path->outbox.has_room_for(bytes)) send_now(to, path->outbox.take());
  path->outbox.add(std::move(parts), bytes);
}

void PeerPaths::send_bundles() {
  for (auto& [node, path] : paths_) {
    if (!path.outbox.empty()) send_now(node, path.outbox.take());
  }
}

void PeerPaths::end_turn(bool bundles_next_turn) {
  if (std::exchange(holds_frames_, false)) send_bundles();
  bundles_ = bundles_next_turn;
}

void PeerPaths::deliver(NodeId from, Payload frame) {
  if (!is_bundle(frame)) return owner_.on_frame(from, std::move(frame));
  std::optional<std::vector<Payload>> frames = open_bundle(frame);
  if (!frames)
    return world_.log(world::LogLevel::warning, fmt::format("malformed bundle from node {}", from));
  for (Payload& one : *frames) owner_.on_frame(from, std::move(one));
}

void PeerPaths::send_now(NodeId to, std::vector<Payload> parts) {
  const NodeId hop = next_hop(to);
  if (hop != to) {
    parts.insert(parts.begin(), header(Purpose::carry, options_.self, to));
    size_t bytes = 0;
    for (const Payload& part : parts) bytes += part.size();
    if (bytes > world::frame_bytes_max) return;
  }
  links_.send(hop, std::move(parts));
}

void PeerPaths::on_frame(NodeId from, Payload frame) {
  holds_frames_ = bundles_;
  if (Path* path = find(from)) {
    path->heard = true;
    path->arrives_via = {};
  }
  if (!is_about_a_path(frame)) return deliver(from, std::move(frame));
  const auto purpose = static_cast<Purpose>(frame.data()[1]);
  const NodeId origin(load_le<uint64_t>(frame.data() + 2));
  const NodeId target(load_le<uint64_t>(frame.data() + 10));
  if (!owner_.knows_paths(from) || !paths_.contains(origin)) return;
  if (target == options_.self) {
    take(purpose, origin, from, frame.slice(path_header_bytes, frame.size() - path_header_bytes));
  } else if (origin == from) {  // so no frame takes more than two hops
    pass_on(purpose, origin, target, std::move(frame));
  }
}

// Passing a complaint on is an offer to carry the target's frames, so the target must be heard here.
void PeerPaths::pass_on(Purpose purpose, NodeId origin, NodeId target, Payload frame) {
  const Instant now = world_.now().monotonic;
  const Path* onward = find(target);
  if (onward == nullptr || !owner_.knows_paths(target) ||
      (purpose == Purpose::complaint && !hears(*onward, now)))
    return;
  const uint64_t queued = links_.queued_bytes(target);
  if (queued > 0 && queued + frame.size() > carrying_queue_bytes_max) return;
  if (purpose == Purpose::carry) paths_.at(origin).carried_to[target] = now;
  links_.send(target, {std::move(frame)});
}

void PeerPaths::take(Purpose purpose, NodeId origin, NodeId hop, Payload body) {
  Path& path = paths_.at(origin);
  switch (purpose) {
    case Purpose::carry:
      path.arrives_via = hop;
      return deliver(origin, std::move(body));
    case Purpose::complaint:
      if (hop == origin || (path.via && path.via != hop) || !links_.connected(hop)) return;
      path.complained_at = world_.now().monotonic;
      if (std::exchange(path.via, hop)) return;
      COTERIE_COVERAGE_MARK("detour: frames begin to go through a third node");
      world_.log(world::LogLevel::warning,
                 fmt::format("node {} does not hear this node, so frames for it go through node "
                             "{}: check the direct link",
                             origin, hop));
      return owner_.on_link(origin, world::LinkChange::outgoing_up);
    case Purpose::probe:
      return tell(origin, Purpose::probe_answer, next_hop(origin));
    case Purpose::probe_answer:
      return end_detour(origin, path);
    case Purpose::slow:
      return report_slow_path(origin, hop);
    case Purpose::ping:
      if (const Result<Ping> ping = from_wire<Ping>(body)) {
        latencies_.on_ping(origin, *ping, world_.now().monotonic);
        send_ping(origin, Purpose::pong, *ping);
      }
      return;
    case Purpose::pong:
      if (const Result<Ping> ping = from_wire<Ping>(body))
        latencies_.on_pong(origin, *ping, world_.now().monotonic);
      return;
    case Purpose::loss:
      if (path.via == hop) owner_.on_link(origin, world::LinkChange::outgoing_up);
      return;
  }
}

// Either change makes the groups send again what may have been lost or overtaken.
void PeerPaths::end_detour(NodeId peer, Path& path) {
  using enum world::LinkChange;
  if (!std::exchange(path.via, {})) return;
  COTERIE_COVERAGE_MARK("detour: frames take the direct link again");
  world_.log(world::LogLevel::info, fmt::format("the detour to node {} has ended", peer));
  owner_.on_link(peer, links_.connected(peer) ? outgoing_up : outgoing_down);
}

void PeerPaths::on_link(NodeId peer, world::LinkChange change) {
  using enum world::LinkChange;
  holds_frames_ = bundles_;
  if (change == incoming_down) {
    const Path* path = find(peer);
    if (path == nullptr || !path->arrives_via) owner_.on_link(peer, change);
    return;
  }
  if (next_hop(peer) == peer) owner_.on_link(peer, change);
  for (auto& [node, path] : paths_) {
    if (change == outgoing_down && path.via == peer) end_detour(node, path);
    if (change == outgoing_up && path.carried_to.contains(peer)) {
      COTERIE_COVERAGE_MARK("detour: the carrying node reports a possible loss");
      links_.send(node, {header(Purpose::loss, peer, node)});
    }
  }
}

// Complaints wait in the same queue as everything else.
void PeerPaths::report_slow_path(NodeId peer, NodeId hop) {
  for (auto& [node, path] : paths_) {
    const bool uses_link = peer == hop && (path.via == hop || path.arrives_via == hop);
    if (node != peer && !uses_link) continue;
    if (path.via == hop) path.complained_at = world_.now().monotonic;
    latencies_.on_saturated_link(node, world_.now().monotonic);
    owner_.on_slow_link(node);
  }
}

void PeerPaths::on_slow_link(NodeId from) {
  Path* path = find(from);
  if (path == nullptr) return;
  const Instant now = world_.now().monotonic;
  path->heard = true;
  tell(from, Purpose::slow, next_hop(from));
  for (auto& [target, carried_at] : path->carried_to) {
    carried_at = now;
    links_.send(target, {header(Purpose::slow, from, target)});
  }
  report_slow_path(from, from);
}

// Through the node that carries its frames, and a few others in turn: a silent peer is usually just down.
void PeerPaths::complain_to(NodeId peer, Path& path, Instant now) {
  if (path.arrives_via) tell(peer, Purpose::complaint, path.arrives_via);
  std::vector<NodeId> hops;
  for (const auto& [hop, other] : paths_) {
    if (hop != path.arrives_via && hears(other, now)) hops.push_back(hop);
  }
  for (size_t i = 0; i < std::min(hops.size(), complaints_at_once); ++i)
    tell(peer, Purpose::complaint, hops[path.complaints++ % hops.size()]);
}

void PeerPaths::tend() {
  holds_frames_ = bundles_;
  const Instant now = world_.now().monotonic;
  if (now < look_at_) return;
  look_at_ = now + path_look_interval;
  const std::vector<NodeId> peers = owner_.peers();
  std::erase_if(paths_, [&](const auto& one) { return std::ranges::count(peers, one.first) == 0; });
  const std::optional<Ping> ping =
      options_.distant_from ? latencies_.tend(*owner_.sync_times, now) : std::nullopt;
  for (const NodeId peer : peers) {
    if (ping) send_ping(peer, Purpose::ping, *ping);
    Path& path = paths_.try_emplace(peer, Path{now}).first->second;
    if (std::exchange(path.heard, false)) path.heard_at = now;
    std::erase_if(path.carried_to,
                  [&](const auto& one) { return now - one.second >= options_.silence_max; });
    if (path.via && now - path.complained_at >= options_.silence_max) end_detour(peer, path);
    if (path.via) tell(peer, Purpose::probe, peer);
    if (hears(path, now) || !options_.asks_for_detours) continue;
    complain_to(peer, path, now);
  }
}

}  // namespace coterie::node
