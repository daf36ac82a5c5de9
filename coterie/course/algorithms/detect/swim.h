// SWIM: failure detection and membership for large groups. If everybody sent heartbeats to
// everybody, a thousand members would exchange a million messages an interval. Here each member
// asks one other in each period whether it lives; if no answer comes, it lets a few helpers ask
// too, as perhaps only the way between the two is bad. What is found out is piggybacked on those
// messages (gossip).
//
// Das, Gupta & Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership
// Protocol", 2002.
//
// Assumes: members crash, and may return; messages may be lost, late, doubled and overtake each
// other; nobody lies. Periods are of one length but not in step.
//
// Guarantees: each member finds every crash by itself in the end, with probes in turn within
// 2(n - 1) - 1 periods. The first of all does after 1.58 periods on average, however many they are
// (swim_periods_to_detection()). News reaches all after some ln n periods, with high probability
// and not for sure. The living are suspected at times (swim_unanswered()), and can object.
//
// Costs: two messages a period and member, four more for each helper when no answer came.
//
// Suspicion (section 4.2): a member without an answer is not dead at once but suspect, and has some
// periods to object by raising its incarnation. Unlike in the paper "dead" is not the last word
// either: a later incarnation overrides it, so that a member can restart under its name. Whoever is
// talked to is told first what is thought of it; now and then a dead one is pinged, so that the two
// sides of a cut find each other again; and a member that was itself held up for a while does not
// blame others for its own silence (compare Dadgar, Phillips & Currey, "Lifeguard", 2018). One that
// leaves on purpose says so, and is dead at once.
//
//   sim::MessageSimulator<Swim> simulator({.seed = 7});
//   simulator.add(node, [&](NodeId self, Now now) { return Swim(self, all_nodes, {}, now); });
#pragma once

#include <algorithm>
#include <cstdint>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/swim_members.h"
#include "coterie/course/algorithms/detect/swim_message.h"

namespace coterie::detect {

struct SwimOptions {
  Duration period = seconds(1);               // T': one probe in each; its answer may take as long
  Duration ping_timeout = milliseconds(200);  // then the helpers are asked
  uint32_t helpers = 3;                       // k; 0: nobody else is asked
  bool in_turn = true;                        // section 4.3; false: targets at random (3.1)
  // A suspect may object for this many times ln(n) periods. 0: no suspicion, dead at once (3.1).
  double objection = 4;
  double lambda = 3;      // each piece of news is told lambda * ln(n) times by each member (4.1)
  uint32_t news_max = 6;  // with each message; one more about who it goes to
  uint32_t revisit = 10;  // periods between pings to one of the dead, on average; 0: never
  uint32_t members_max = 10'000;  // the dead included: they make room when others come
  bool join = false;              // ask those known for all the members there are
  uint32_t incarnation = 0;  // of this incarnation. May be too low: it learns of it and raises it
  uint64_t seed = 1;         // mixed with its id: all members may have the same
};

struct MemberEvent {
  NodeId member;
  Standing standing = Standing::alive;  // now
  uint32_t incarnation = 0;
  bool first_hand = false;  // found by its own probe or clock, not told by others
};

struct SwimCounters {
  uint64_t sent = 0;        // messages of all kinds
  uint64_t probes = 0;      // that have ended
  uint64_t unanswered = 0;  // of these: each makes a member suspect
  uint64_t objections = 0;  // it heard that it was suspect or dead, and was not
};

struct Leave {};  // says goodbye and is silent from then on

class Swim {
 public:
  using Message = SwimMessage;
  using Input = std::variant<Tick, Received<SwimMessage>, Leave>;
  struct Effects {
    std::vector<Outgoing<SwimMessage>> messages;
    std::vector<MemberEvent> events;
    void clear() { messages.clear(), events.clear(); }
  };

  // `known`: all members, each once, or with options.join one or more that will tell it the rest.
  // It may stand among them itself. REQUIRES: ping_timeout > 0, period > 0.
  Swim(NodeId self, const std::vector<NodeId>& known, const SwimOptions& options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const {
    return helpers_due() ? std::min(ask_helpers_at_, period_ends_at_) : period_ends_at_;
  }

  const std::vector<Claim>& members() const { return members_.claims(); }   // by member; itself too
  const Claim* find(NodeId member) const { return members_.find(member); }  // null: unknown
  size_t live() const { return members_.others().size() + 1; }              // not dead; itself too
  uint32_t incarnation() const { return incarnation_; }
  const SwimCounters& counters() const { return counters_; }

 private:
  using Kind = SwimMessage::Kind;
  struct Suspicion {
    NodeId member;
    Instant until;
  };
  // What a step is given, passed on to what it calls.
  struct Turn {
    Instant now;
    Effects& out;
    NodeId outdated{};  // speaks as in an earlier incarnation than it is known to have had
  };
  enum class Source : uint8_t { own, told, list };

  bool helpers_due() const { return !answered_ && !helpers_asked_ && options_.helpers > 0; }
  void tick(Turn& turn);
  void leave(Turn& turn);
  void begin_period(Turn& turn);
  void end_probe(Turn& turn);
  void ask_helpers(Turn& turn);
  void end_suspicions(Turn& turn);
  void excuse(Duration own_pause);

  void receive(NodeId from, const SwimMessage& message, Turn& turn);
  void send(NodeId to, Kind kind, uint64_t probe, NodeId party, Turn& turn);
  void send_members(NodeId to, Turn& turn);
  void learn(const Claim& claim, Source source, Turn& turn);
  void object(const Claim& claim);
  void count_members();

  SwimOptions options_;
  NodeId self_;
  Random random_;
  uint32_t incarnation_;
  SwimMembers members_;
  SwimGossip gossip_;
  std::vector<Suspicion> suspicions_;  // one a suspect
  SwimCounters counters_;
  uint32_t times_ = 1;  // each piece of news is told so often
  Duration objection_;  // a suspect has so long
  bool joining_;
  bool left_ = false;

  // The probe of this period.
  uint64_t probe_ = 0;
  NodeId target_;  // 0: none
  bool answered_ = true;
  bool helpers_asked_ = false;
  Instant ask_helpers_at_;
  Instant period_ends_at_;
};

}  // namespace coterie::detect
