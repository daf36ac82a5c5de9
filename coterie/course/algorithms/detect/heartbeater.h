// A Heartbeater sends heartbeats to all peers at an interval, and says which of them seem dead. Two
// rules avoid the false suspicions of simple monitors:
//
//   Nobody waits for anybody. A heartbeat is a datagram that needs no answer, and each peer has a
//   detector of its own, so that a dead or slow one delays no other's.
//   Only monotonic time counts. The wall clock may be set by an hour, and nobody is suspected.
//
// A peer that was never heard is not dead for that: it is unheard, for `patience`. One that has
// restarted shows itself by a higher incarnation, even if it was back before anybody missed it. And
// when this node itself was held up, what it did not receive meanwhile makes no peer suspect.
//
// Assumes: peers crash, and may return; messages may be lost, late, doubled and overtake each
// other. Guarantees: what the detector does (detector.h), for each peer. Costs n - 1 messages an
// interval and node, n (n - 1) in all: a few dozen nodes are well served; for more see swim.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/detector.h"

namespace coterie::detect {

struct Heartbeat {
  uint64_t incarnation = 0;  // of the sender's incarnation
  // Of the interval at whose beginning it was due, from 1. One that was held up skips some.
  uint64_t sequence = 0;
};

struct HeartbeaterOptions {
  std::vector<NodeId> peers;  // without itself
  Duration interval = seconds(1);
  // One like it watches each peer. NfdS does not do here: nodes' monotonic clocks have nothing in
  // common.
  Detector detector{MissedHeartbeats{}};
  uint64_t incarnation = 1;  // REQUIRES: higher than in all earlier incarnations of this node
  Duration patience = seconds(10);  // a peer that was never heard is suspected then
};

struct PeerEvent {
  enum class Kind : uint8_t {
    up,       // heard for the first time in this incarnation of the peer's
    suspect,  // it seems dead
    trust,    // that was a mistake: the same incarnation is heard again
  };
  NodeId peer;
  Kind kind = Kind::up;
  uint64_t incarnation = 0;  // of the peer; 0: it was never heard
};
const char* peer_event_name(PeerEvent::Kind kind);

class Heartbeater {
 public:
  using Message = Heartbeat;
  using Input = std::variant<Tick, Received<Heartbeat>>;
  struct Effects {
    std::vector<Outgoing<Heartbeat>> messages;
    std::vector<PeerEvent> events;
    void clear() { messages.clear(), events.clear(); }
  };
  struct Peer {
    NodeId id;
    Detector detector;
    uint64_t incarnation = 0;  // 0: never heard
    bool suspected = false;    // as its events said
  };

  Heartbeater(const HeartbeaterOptions& options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return std::min(heartbeat_at_, judge_at_); }

  const Peer* peer(NodeId id) const;      // null: not a peer
  std::vector<NodeId> suspected() const;  // by id

 private:
  void beat(Instant now, Effects& out);
  void judge(Instant now, Effects& out);
  void hear(NodeId from, const Heartbeat& heartbeat, Instant now, Effects& out);
  Instant suspects_at(const Peer& peer) const;
  void excuse(Duration own_pause);

  Duration interval_;
  uint64_t incarnation_;
  std::vector<Peer> peers_;  // by id
  Instant started_;
  Instant heartbeat_at_;
  Instant patient_until_;
  Instant judge_at_;  // nobody's time is up before
};

}  // namespace coterie::detect
