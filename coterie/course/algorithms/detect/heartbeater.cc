// See heartbeater.h.
#include "coterie/course/algorithms/detect/heartbeater.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::detect {

const char* peer_event_name(PeerEvent::Kind kind) {
  static constexpr const char* names[] = {"up", "suspect", "trust"};
  return names[static_cast<size_t>(kind)];
}

Heartbeater::Heartbeater(const HeartbeaterOptions& options, Now now)
    : interval_(options.interval),
      incarnation_(options.incarnation),
      started_(now.monotonic),
      heartbeat_at_(now.monotonic),
      patient_until_(now.monotonic + options.patience),
      judge_at_(patient_until_) {
  COTERIE_ASSERT(interval_.ns > 0 && incarnation_ > 0);
  std::vector<NodeId> ids = options.peers;
  std::sort(ids.begin(), ids.end());
  peers_.reserve(ids.size());
  for (const NodeId id : ids) peers_.push_back({id, options.detector});
}

void Heartbeater::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Heartbeat>>(&input)) {
    return hear(received->from, received->message, now.monotonic, out);
  }
  // A tick that is late by half an interval was held up, with all that has come meanwhile and was
  // not read yet. That silence is our own.
  const Duration late = now.monotonic - next_deadline();
  if (late > interval_ / 2) {
    COTERIE_COVERAGE_MARK("a heartbeater was held up");
    excuse(late);
  } else if (judge_at_ <= now.monotonic) {
    judge(now.monotonic, out);
  }
  if (heartbeat_at_ <= now.monotonic) beat(now.monotonic, out);
}

void Heartbeater::beat(Instant now, Effects& out) {
  const int64_t intervals = (now - started_).ns / interval_.ns;
  const Heartbeat heartbeat{incarnation_, static_cast<uint64_t>(intervals) + 1};
  for (const Peer& peer : peers_) out.messages.push_back({peer.id, heartbeat});
  heartbeat_at_ = started_ + interval_ * (intervals + 1);
}

Instant Heartbeater::suspects_at(const Peer& peer) const {
  return peer.incarnation == 0 ? patient_until_ : peer.detector.suspects_at();
}

void Heartbeater::judge(Instant now, Effects& out) {
  judge_at_ = Instant::never();
  for (Peer& peer : peers_) {
    if (peer.suspected) continue;
    const Instant when = suspects_at(peer);
    if (when <= now) {
      peer.suspected = true;
      out.events.push_back({peer.id, PeerEvent::Kind::suspect, peer.incarnation});
    } else {
      judge_at_ = std::min(judge_at_, when);
    }
  }
}

void Heartbeater::excuse(Duration own_pause) {
  for (Peer& peer : peers_) peer.detector.excuse(own_pause);
  patient_until_ = patient_until_ + own_pause;
  if (judge_at_ != Instant::never()) judge_at_ = judge_at_ + own_pause;
}

void Heartbeater::hear(NodeId from, const Heartbeat& heartbeat, Instant now, Effects& out) {
  const auto place = std::lower_bound(peers_.begin(), peers_.end(), from,
                                      [](const Peer& peer, NodeId id) { return peer.id < id; });
  if (place == peers_.end() || place->id != from) return;
  Peer& peer = *place;
  if (heartbeat.incarnation < peer.incarnation) return;  // from an incarnation that has ended
  const bool begun_anew = heartbeat.incarnation > peer.incarnation;
  if (begun_anew) {
    peer.incarnation = heartbeat.incarnation;
    peer.detector.restarted();
  }
  peer.detector.heard(heartbeat.sequence, now);
  judge_at_ = std::min(judge_at_, std::max(now, peer.detector.suspects_at()));
  const bool cleared = peer.suspected && !peer.detector.suspects(now);
  if (begun_anew || cleared) {
    peer.suspected = false;
    const auto kind = begun_anew ? PeerEvent::Kind::up : PeerEvent::Kind::trust;
    out.events.push_back({peer.id, kind, peer.incarnation});
  }
}

const Heartbeater::Peer* Heartbeater::peer(NodeId id) const {
  for (const Peer& peer : peers_) {
    if (peer.id == id) return &peer;
  }
  return nullptr;
}

std::vector<NodeId> Heartbeater::suspected() const {
  std::vector<NodeId> ids;
  for (const Peer& peer : peers_) {
    if (peer.suspected) ids.push_back(peer.id);
  }
  return ids;
}

}  // namespace coterie::detect
